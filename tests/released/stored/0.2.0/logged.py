"""What a step of increments.py logs, in the file of its client."""


def logged(step):
    return {"$file": step.arguments["name"], "event": step.action, "counter": step.after.counter}
