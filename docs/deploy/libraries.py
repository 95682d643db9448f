#!/usr/bin/env python3
"""Builds the wheel and the npm packages that contain one program.

It needs only Python 3.11. Equal inputs give equal files.
"""

import argparse
import base64
import gzip
import hashlib
import io
import json
import os
import re
import stat
import sys
import tarfile
import tomllib
import zipfile
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
CLIENTS = HERE.parent.parent / "agent" / "client"
HOMEPAGE = "https://github.com/scagent/scagent"
PYTHON_PACKAGES = ["scagent", "snakemake_executor_plugin_scagent"]

Files = dict[str, bytes]


class Platform(NamedTuple):
    wheel: str  # platform tags, separated by dots
    npm: str | None  # process.platform and process.arch


def linux(machine: str) -> str:
    """Returns the tags of a static program, which needs no C library."""
    systems = ("manylinux2014", "manylinux_2_17", "musllinux_1_1")
    return ".".join(f"{system}_{machine}" for system in systems)


PLATFORMS = {
    "linux_amd64": Platform(linux("x86_64"), "linux-x64"),
    "linux_arm64": Platform(linux("aarch64"), "linux-arm64"),
    # npm has one name for these two. The program for armv6 runs on both.
    "linux_arm7": Platform(linux("armv7l"), None),
    "linux_arm6": Platform("linux_armv6l", "linux-arm"),
    "darwin_amd64": Platform("macosx_13_0_x86_64", "darwin-x64"),
    "darwin_arm64": Platform("macosx_13_0_arm64", "darwin-arm64"),
    "windows_amd64": Platform("win_amd64", "win32-x64"),
}

STAGES = {"pre": ".dev", "alpha": "a", "beta": "b", "rc": "rc"}


def python_version(version: str) -> str:
    """Converts a semantic version to the form of PEP 440."""
    stages = "|".join(STAGES)
    match = re.fullmatch(rf"(\d+\.\d+\.\d+)(?:-({stages})\.?(\d*))?", version)
    if not match:
        raise ValueError(
            f"the version is {version!r}; want one such as 1.2.3 or 1.2.3-rc.1"
        )

    release, stage, number = match.groups()
    return f"{release}{STAGES[stage]}{int(number or 0)}" if stage else release


def read_files(root: Path, names: list[str]) -> Files:
    """Returns the named files, and those in the named directories."""
    files = {}
    for name in names:
        top = root / name
        for path in top.rglob("*") if top.is_dir() else [top]:
            if not path.is_dir() and "__pycache__" not in path.parts:
                files[path.relative_to(root).as_posix()] = path.read_bytes()
    return files


def mode_of(name: str) -> int:
    return 0o755 if Path(name).parent.name == "bin" else 0o644


def text(*lines: str) -> bytes:
    return "".join(line + "\n" for line in lines).encode()


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest())
    return f"{name},sha256={digest.decode().rstrip('=')},{len(content)}"


def wheel(program: Files, tags: str, version: str) -> Files:
    """Returns the wheel for one platform."""
    source = CLIENTS / "python"
    settings = tomllib.loads((source / "pyproject.toml").read_text("utf-8"))
    project = settings["project"]

    files = read_files(source, PYTHON_PACKAGES)
    files |= {f"scagent/{name}": content for name, content in program.items()}
    files["_scagent_command.py"] = (HERE / "wheel_command.py").read_bytes()

    info = f"scagent-{version}.dist-info"
    files[f"{info}/METADATA"] = text(
        "Metadata-Version: 2.1",
        "Name: scagent",
        f"Version: {version}",
        f"Summary: {project['description']}",
        f"Project-URL: Homepage, {HOMEPAGE}",
        f"Requires-Python: {project['requires-python']}",
        *(f"Requires-Dist: {name}" for name in project["dependencies"]),
    )
    files[f"{info}/WHEEL"] = text(
        "Wheel-Version: 1.0",
        "Generator: scagent",
        "Root-Is-Purelib: false",
        *(f"Tag: py3-none-{tag}" for tag in tags.split(".")),
    )
    files[f"{info}/entry_points.txt"] = text(
        "[console_scripts]", "scagent = _scagent_command:main"
    )
    files[f"{info}/RECORD"] = text(
        *(record_line(name, files[name]) for name in sorted(files)),
        f"{info}/RECORD,,",
    )

    return {f"scagent-{version}-py3-none-{tags}.whl": zipped(files)}


def zipped(files: Files) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, content in sorted(files.items()):
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (stat.S_IFREG | mode_of(name)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return packed.getvalue()


def npm_package(manifest: dict[str, object], files: Files) -> Files:
    files = files | {"package.json": text(json.dumps(manifest, indent=2))}

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(f"package/{name}")
            entry.size = len(content)
            entry.mode = mode_of(name)
            archive.addfile(entry, io.BytesIO(content))

    compressed = gzip.compress(packed.getvalue(), compresslevel=6, mtime=0)
    return {f"{manifest['name']}-{manifest['version']}.tgz": compressed}


def npm_library(version: str) -> Files:
    """Returns the package scagent, which is the same for all platforms."""
    source = CLIENTS / "node"
    manifest = json.loads((source / "package.json").read_bytes())
    manifest["version"] = version
    manifest["homepage"] = HOMEPAGE
    manifest["optionalDependencies"] = {
        f"scagent-{p.npm}": version for p in PLATFORMS.values() if p.npm
    }
    return npm_package(manifest, read_files(source, manifest["files"]))


def npm_program(program: Files, platform: str, version: str) -> Files:
    """Returns the package that npm installs only on its platform."""
    system, processor = platform.split("-")
    (path,) = program
    manifest = {
        "name": f"scagent-{platform}",
        "version": version,
        "description": f"The program of the package scagent for {platform}",
        "homepage": HOMEPAGE,
        "os": [system],
        "cpu": [processor],
        "bin": {"scagent": path},
        "preferUnplugged": True,  # Yarn cannot run a program in an archive
    }
    return npm_package(manifest, program)


def build(path: Path, target: str, version: str) -> Files:
    platform = PLATFORMS[target]
    suffix = ".exe" if target.startswith("windows") else ""
    program = {f"bin/scagent{suffix}": path.read_bytes()}

    packages = wheel(program, platform.wheel, python_version(version))
    packages |= npm_library(version)
    if platform.npm:
        packages |= npm_program(program, platform.npm, version)
    return packages


def save(packages: Files, directory: Path) -> None:
    """Writes by rename, because the builds of a release run at once."""
    directory.mkdir(parents=True, exist_ok=True)
    for name, content in packages.items():
        partial = directory / f".partial-{os.getpid()}"
        partial.write_bytes(content)
        partial.replace(directory / name)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("target", choices=PLATFORMS)
    parser.add_argument("version", help="such as 1.2.3")
    parser.add_argument("directory", type=Path, help="for the packages")
    args = parser.parse_args()

    try:
        save(build(args.program, args.target, args.version), args.directory)
    except (OSError, ValueError) as error:
        sys.exit(f"{parser.prog}: {error}")


if __name__ == "__main__":
    main()
