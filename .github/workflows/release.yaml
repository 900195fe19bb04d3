# Publishes a release when its tag, vMAJOR.MINOR.PATCH, is pushed. This workflow has never been run.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
  id-token: write # cosign signs as this workflow
env:
  IMAGE: ghcr.io/${{ github.repository_owner }}/mesoscloud-operator
  VERSION: ${{ github.ref_name }}
jobs:
  build:
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, architecture: amd64}
          - {runner: ubuntu-24.04-arm, architecture: arm64}
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      # This fails if the tag is not the version of Cargo.toml, so it comes before anything is published.
      - run: make dist SHELL=/bin/bash "IMAGE=$IMAGE:${VERSION#v}" "VERSION=${VERSION#v}" "HOMEPAGE=${{ github.server_url }}/${{ github.repository }}"
      - run: echo "${{ github.token }}" | docker login ghcr.io -u "${{ github.actor }}" --password-stdin
      - run: |
          docker build -f operator/Dockerfile --build-arg SOURCE_DATE_EPOCH=0 -t "$IMAGE:${VERSION#v}-${{ matrix.architecture }}" .
          docker push "$IMAGE:${VERSION#v}-${{ matrix.architecture }}"
      - uses: actions/upload-artifact@v4
        with: {name: "dist-${{ matrix.architecture }}", path: dist}
  publish:
    needs: build
    runs-on: ubuntu-24.04
    steps:
      - uses: sigstore/cosign-installer@v3
      - run: echo "${{ github.token }}" | docker login ghcr.io -u "${{ github.actor }}" --password-stdin
      - run: |
          docker buildx imagetools create -t "$IMAGE:${VERSION#v}" "$IMAGE:${VERSION#v}"-{amd64,arm64}
          cosign sign --yes --recursive "$IMAGE:${VERSION#v}"
      # Only the archives of kubectl-mesos differ between the architectures.
      - uses: actions/download-artifact@v4
        with: {pattern: dist-*, path: dist, merge-multiple: true}
      - run: |
          cd dist
          rm SHA256SUMS
          sha256sum -- * >../SHA256SUMS
          mv ../SHA256SUMS .
          cosign sign-blob --yes --bundle SHA256SUMS.bundle SHA256SUMS
          gh release create "$VERSION" --repo "${{ github.repository }}" --verify-tag --generate-notes -- *
        env: {GH_TOKEN: "${{ github.token }}"}
