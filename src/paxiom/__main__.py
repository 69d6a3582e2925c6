"""``python -m paxiom``: the command line."""

from paxiom.model_check.cli.main import main

if __name__ == "__main__":
    main()
