//go:build integration && linux

package endtoend

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// startWithUV starts an agent that has the real uv in its PATH. tools is uv's directory, which
// contains the wheel of a package "dep" too.
func startWithUV(t *testing.T, flags ...string) (h *host, tools *project) {
	suite.Long(t)
	need(t, "/usr/bin/python3")
	uv, err := exec.LookPath("uv")
	if err != nil {
		t.Skip("uv is not installed")
	}

	// The user of the tasks may be unable to reach the installed program.
	h = newLab(t).hosts(1)[0]
	tools = newProject(h)
	tools.sh("install -m 755 " + uv + " .")
	tools.write("dep-1.0.0-py3-none-any.whl", wheel(t, "1.0.0"))
	h.Env = append(h.Env, systemPath+":"+tools.dir)
	h.agent(flags...)
	return h, tools
}

func TestConcurrentUVScriptsShareTheirEnvironment(t *testing.T) {
	h, tools := startWithUV(t, "-slots", "8")

	p := newProject(h)
	p.write("scripts/show.py", "# /// script\n# dependencies = [\"dep\"]\n# ///\nimport dep\nprint(dep.VERSION)\n")

	// Each task waits for the others, and then tells whether uv has added a lock of its own.
	p.write("run.sh", `touch ~/.cache/ready-$1
until [ $(ls ~/.cache/ready-* | wc -l) = 8 ]; do sleep 0.01; done
uv run -q --offline --no-index --find-links `+tools.dir+` scripts/show.py
find $TMPDIR/ -name 'uv-*.lock' -type f
`)

	got := p.sh("scagent map -project sh -e run.sh {} ::: 1 2 3 4 5 6 7 8")
	if want := strings.Repeat("1.0.0\n", 8); got != want {
		t.Errorf("the tasks print %q, want %q", got, want)
	}
}

func TestUVDownloadsPythonOnceAndSparesLocalVirtualenv(t *testing.T) {
	h, tools := startWithUV(t)

	// Offer the system's Python as uv's only download.
	tools.write("pack.py", `import json, os, platform, sys, sysconfig, tarfile
major, minor, patch = sys.version_info[:3]
with tarfile.open("python.tar.gz", "w:gz", compresslevel=1, dereference=True) as tar:
    tar.add(os.path.realpath(sys.executable), f"python/bin/python{major}.{minor}")
    tar.add(sysconfig.get_path("stdlib"), f"python/lib/python{major}.{minor}")
download = dict(name="cpython", arch=dict(family=platform.machine()), os="linux", libc="gnu",
    major=major, minor=minor, patch=patch, url="file://" + os.path.abspath("python.tar.gz"))
with open("downloads.json", "w") as f:
    json.dump({"python": download}, f)
`)
	tools.sh("/usr/bin/python3 pack.py")
	run := fmt.Sprintf("scagent submit -project -env UV_PYTHON_DOWNLOADS_JSON_URL=%s/downloads.json "+
		"uv run --managed-python python -c 'open(\"result\", \"w\")' 2>&1", tools.dir)
	const manifest = "[project]\nname = \"app\"\nversion = \"1\"\nrequires-python = \">=3.8\"\n"

	p := newProject(h)
	p.write("pyproject.toml", manifest)
	p.sh("uv venv -q --no-cache --python /usr/bin/python3")
	if said := p.sh(run); !strings.Contains(said, `kept your ".venv"`) {
		t.Errorf("submit says %q, want a warning about .venv", said)
	}
	if got := p.sh("ls result; .venv/bin/python -c 'import sys; print(sys.base_prefix)'"); got != "result\n/usr\n" {
		t.Errorf("the project has %q, want the result and a virtualenv on /usr", got)
	}

	// Another project finds the Python, and later tasks can use the virtualenv that it gets.
	tools.sh("rm python.tar.gz")
	other := newProject(h)
	other.write("pyproject.toml", manifest)
	other.sh(run)
	other.sh("scagent submit -project .venv/bin/python -c pass")
}
