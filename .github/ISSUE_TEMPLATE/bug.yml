name: Bug report
description: A verdict, a trace or an error that is wrong
body:
  - type: textarea
    id: command
    attributes:
      label: Command and output
      description: The whole command line and all that it printed, if possible with `--verbose`.
      render: shell
    validations:
      required: true
  - type: textarea
    id: model
    attributes:
      label: Model
      description: The file with your protocol and model, as small as still shows it; or the name of a built-in one.
      render: python
    validations:
      required: true
  - type: textarea
    id: trace
    attributes:
      label: Trace
      description: The file that `--trace FILE` writes, if there is a counterexample. You can drag it here.
  - type: textarea
    id: expected
    attributes:
      label: What you expected instead, and why
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: "`paxiom --version`, or the commit; and your Python version."
    validations:
      required: true
