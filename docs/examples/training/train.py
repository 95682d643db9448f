#!/usr/bin/env python3
"""Trains a small network on handwritten digits, and writes model.json.

It saves its progress in state.pkl, and continues from that file.

Usage: python3 train.py EPOCHS
"""

from __future__ import annotations

import json
import pickle
import signal
import sys
from pathlib import Path
from typing import Any

from sklearn.datasets import load_digits  # type: ignore[import]
from sklearn.neural_network import MLPClassifier  # type: ignore[import]

STATE = Path("state.pkl")


def load() -> tuple[int, Any]:
    """Returns the number of finished epochs, and the model."""
    if not STATE.exists():
        return 0, MLPClassifier(hidden_layer_sizes=[64], random_state=1)

    epoch, model = pickle.loads(STATE.read_bytes())
    return epoch, model


def save(epoch: int, model: Any) -> None:
    """Writes by rename, so that the file is whole at every moment."""
    new = STATE.with_suffix(".new")
    new.write_bytes(pickle.dumps((epoch, model)))
    new.replace(STATE)


def main() -> None:
    if len(sys.argv) != 2 or not sys.argv[1].isdigit():
        sys.exit("usage: python3 train.py EPOCHS")
    epochs = max(1, int(sys.argv[1]))

    # After a signal, the loop finishes its epoch and saves.
    signals: list[int] = []
    for stop in signal.SIGTERM, signal.SIGINT:
        signal.signal(stop, lambda number, _: signals.append(number))

    images, labels = load_digits(return_X_y=True)
    images = images / 16
    epoch, model = load()
    print(f"starting at epoch {epoch}", flush=True)

    while epoch < epochs:
        model.partial_fit(images, labels, classes=range(10))
        epoch += 1
        save(epoch, model)

        if signals:
            sys.exit(f"stopped at epoch {epoch}")

    layers = [array.tolist() for array in model.coefs_ + model.intercepts_]
    Path("model.json").write_text(json.dumps(layers))
    print(f"loss {model.loss_:.6f} after {epoch} epochs")


if __name__ == "__main__":
    main()
