"""Decides what a KeyboardInterrupt means."""

import sys


def is_from_user(interrupt: KeyboardInterrupt) -> bool:
    """Reports whether the interrupt came from Ctrl-C and not from a call.

    An exception raised by a call has the remote traceback as its __cause__.
    """
    return interrupt.__cause__ is None


def is_interactive() -> bool:
    """Reports whether the program goes on after ^C, as a notebook does."""
    if hasattr(sys, "ps1"):  # IPython and Jupyter set it too
        return True

    marimo = sys.modules.get("marimo")
    return bool(getattr(marimo, "running_in_notebook", bool)())
