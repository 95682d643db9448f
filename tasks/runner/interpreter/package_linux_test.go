package interpreter_test

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

// packageFile is the name of the file that the package for Python loads.
const packageFile = "_scagent_entry.py"

func TestPackageHasTemporaryFilesOutsideItsWorkDirectory(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = module(packageFile, `
import pathlib, tempfile
tempfile.mkstemp(suffix=".copy")

def copies():
    return [len(list(pathlib.Path(top).rglob("*.copy"))) for top in (".", tempfile.gettempdir())]
`)

	r.want("[0,1]", "copies")
}

func TestModulesThatRelease7UnpacksAreNoOutputs(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = module(packageFile, `
import os, pathlib
pathlib.Path("module.txt").touch()
pathlib.Path(os.environ["SCAGENT_UNPACKED_LIST"]).write_text("module.txt\0")

def write():
    pathlib.Path("result.txt").touch()
`)

	got := r.want("null", "write", outputs("*.txt"))
	if len(got.Outputs) != 1 || got.Outputs[0].Name != "result.txt" {
		t.Errorf("outputs = %v, want only result.txt", got.Outputs)
	}
}
