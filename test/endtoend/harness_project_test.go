//go:build integration && linux

package endtoend

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// systemPath has the programs of the distribution, which the user of the tasks can read.
const systemPath = "PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"

// project is a directory with sources and one dependency, which needs no network. Its program prints the version
// of the dependency, a word from the sources, and its argument.
type project struct {
	host *host
	dir  string
}

func newProject(h *host) *project {
	return &project{host: h, dir: openDir(h.lab.t)}
}

func (p *project) write(name, content string) {
	t := p.host.lab.t
	t.Helper()

	path := filepath.Join(p.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

// sh runs a shell line in the project, and returns its output. Only the deadline of the test limits its time.
func (p *project) sh(line string) string {
	t := p.host.lab.t
	t.Helper()

	var stderr strings.Builder
	cmd := p.host.Command("sh", "-c", fmt.Sprintf(`cd %s && scagent() { %s "$@"; } && %s`, p.dir, binary(t), line))
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\nstdout:\n%s\nstderr:\n%s", line, err, stdout, &stderr)
	}
	return string(stdout)
}

// toolchain says how the projects of one language are made and run.
type toolchain struct {
	name     string
	programs []string
	sources  func(p *project, word string)
	lock     func(p *project, version string) // makes the dependency, and the files that name it

	setupInputs, setup, command string
}

var npmToolchain = toolchain{
	name:     "npm",
	programs: []string{"node", "npm"},
	sources: func(p *project, word string) {
		p.write("src/main.js", fmt.Sprintf("console.log(require('dep'), %q, process.argv[2])\n", word))
	},
	lock: func(p *project, version string) {
		dep := newProject(p.host)
		dep.write("package.json", fmt.Sprintf(`{"name":"dep","version":%q}`, version))
		dep.write("index.js", fmt.Sprintf("module.exports = %q\n", version))
		dep.sh("npm pack --offline")

		p.write("package.json", fmt.Sprintf(`{"name":"app","dependencies":{"dep":"file:%s/dep-%s.tgz"}}`, dep.dir, version))
		p.sh("rm -f package-lock.json && npm install --offline --package-lock-only")

		// npm records the path relative to the project, and workers have the project elsewhere.
		p.sh(`sed -i 's|"file:\.\./|"file:` + filepath.Dir(dep.dir) + `/|' package-lock.json`)
	},
	setupInputs: "-setup-in package.json -setup-in package-lock.json",
	setup:       "npm ci --offline",
	command:     "node src/main.js",
}

var pipToolchain = toolchain{
	name:     "pip",
	programs: []string{"/usr/bin/python3"},
	sources: func(p *project, word string) {
		p.write("src/main.py", fmt.Sprintf("import dep, sys\nprint(dep.VERSION, %q, sys.argv[1])\n", word))
	},
	lock: func(p *project, version string) {
		if err := p.host.Run("/usr/bin/python3 -c 'import ensurepip'"); err != nil {
			lack(p.host.lab.t, "python3-venv")
		}

		dep := newProject(p.host)
		dep.write("dep-"+version+"-py3-none-any.whl", wheel(p.host.lab.t, version))
		p.write("requirements.txt", fmt.Sprintf("--no-index\n--find-links %s\ndep==%s\n", dep.dir, version))
	},
	setupInputs: "-setup-in requirements.txt",
	setup:       "python3 -m venv .venv && .venv/bin/pip install -r requirements.txt",
	command:     ".venv/bin/python src/main.py",
}

// wheel returns the Python package dep.
func wheel(t testing.TB, version string) string {
	t.Helper()
	info := "dep-" + version + ".dist-info/"
	files := map[string]string{
		"dep.py":          fmt.Sprintf("VERSION = %q\n", version),
		info + "METADATA": "Metadata-Version: 2.1\nName: dep\nVersion: " + version + "\n",
		info + "WHEEL":    "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
		info + "RECORD":   "dep.py,,\n" + info + "METADATA,,\n" + info + "WHEEL,,\n" + info + "RECORD,,\n",
	}

	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for name, content := range files {
		w, err := archive.Create(name)
		if err == nil {
			_, err = w.Write([]byte(content))
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
