"""How results and traces are shown: text, HTML, CI reports, and other tools' formats."""
