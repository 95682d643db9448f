"""Suggests a setup that installs the caller's packages on another platform."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import NamedTuple


class Recipe(NamedTuple):
    files: list[str]  # the lock file first, then files that may go with it
    setup: str
    interpreter: str = ""  # empty for the Python in .venv


def _conda(file: str) -> Recipe:
    line = f"micromamba create -y -p ./env -f {file}"
    return Recipe([file], line, "env/bin/python")


RECIPES = [
    Recipe(
        ["uv.lock", "pyproject.toml", ".python-version"],
        "uv sync --frozen --no-install-local",
    ),
    Recipe(
        ["poetry.lock", "pyproject.toml"],
        "POETRY_VIRTUALENVS_IN_PROJECT=true poetry install --no-root",
    ),
    Recipe(["pdm.lock", "pyproject.toml"], "pdm sync --no-self"),
    Recipe(
        ["Pipfile.lock", "Pipfile"], "PIPENV_VENV_IN_PROJECT=1 pipenv sync"
    ),
    Recipe(
        ["pixi.lock", "pixi.toml", "pyproject.toml"],
        "pixi install --locked",
        ".pixi/envs/default/bin/python",
    ),
    *map(_conda, ["conda-lock.yml", "environment.yml", "environment.yaml"]),
    Recipe(
        ["requirements.txt"],
        "python3 -m venv .venv && .venv/bin/pip install -r requirements.txt",
    ),
]


def advise_setup() -> str:
    """Returns a hint with the setup= options for the nearest lock file."""
    for directory in Path.cwd(), *Path.cwd().parents:
        for recipe in RECIPES:
            if os.path.exists(directory / recipe.files[0]):
                files = [directory / name for name in recipe.files]
                found = [os.path.relpath(f) for f in files if f.exists()]
                return _advice(recipe, found)

    pip = RECIPES[-1]
    return _advice(pip, pip.files, 'run "pip freeze >requirements.txt" and ')


def _advice(recipe: Recipe, files: list[str], first_step: str = "") -> str:
    options = f'setup="{recipe.setup}", setup_inputs={json.dumps(files)}'
    if recipe.interpreter:
        options += f', interpreter="{recipe.interpreter}"'
    return (
        f"to use workers on other platforms, {first_step}"
        f'replace environment="mine" with: {options}'
    )
