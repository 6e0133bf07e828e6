name: Bug report
description: Report incorrect behavior.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        If the bug lets a faulty replica or a client violate a guarantee, report it privately as SECURITY.md describes.
        Never attach private keys.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: A `pbft sim` command line is ideal, because it reproduces a run exactly.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Versions
      description: The output of `pbft --version`, the JDK and the operating system.
    validations:
      required: true
  - type: textarea
    id: diagnosis
    attributes:
      label: Diagnosis and logs
      description: For a running cluster, the output of `pbft doctor` and the logs of the affected replicas.
      render: text
