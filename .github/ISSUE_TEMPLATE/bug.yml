name: Bug report
description: Something does not work as the manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        [Troubleshooting](https://github.com/mesoscloud/operator/blob/HEAD/docs/troubleshooting.md) has remedies by symptom.
        For a vulnerability, follow the [security policy](https://github.com/mesoscloud/operator/blob/HEAD/SECURITY.md) instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the commands or manifests that reproduce it, and their output.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `kubectl mesos --version` and `kubectl version`, the operator's image, and the kind of cluster.
      render: text
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: Report
      description: >
        If a cloud is affected, run `kubectl mesos report -n NAMESPACE` while the problem lasts, and attach the archive. It has the cloud's
        objects, events, logs and state. It contains no Secrets, but review it first, because attachments are public.
