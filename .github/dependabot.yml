# Images are left out: the one in operator/Dockerfile follows rust-toolchain.toml, and the testbed pins the versions that it tests.
version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule:
      interval: weekly
    groups:
      # These crates use each other's types, so they only compile in matching versions.
      kubernetes:
        patterns: [kube, kube-*, k8s-openapi, schemars]
      others:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
