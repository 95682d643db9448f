//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestRecipeForUvRuns(t *testing.T) {
	h, tools := startWithUV(t)

	p := newProject(h)
	pipToolchain.sources(p, "uv")
	p.write("pyproject.toml", fmt.Sprintf(`[project]
name = "app"
version = "1"
requires-python = ">=3.8"
dependencies = ["dep", "member"]

[tool.uv]
no-index = true
find-links = ["file://%s"]
workspace.members = ["member"]
sources.member.workspace = true
`, tools.dir))
	p.write("member/pyproject.toml", "[project]\nname = \"member\"\nversion = \"1\"\n") // the setup doesn't get this file
	p.sh("uv lock --offline --no-cache")

	wantPrinted(t, p.sh(recipe(t, "uv")), "1.0.0 uv", 3)
}

func TestRecipeForAnImageRuns(t *testing.T) {
	suite.Long(t)
	need(t, "/usr/bin/python3", "ldd", "tar")

	p := newProject(setupPool(newLab(t), 1, 2, true)[0].host)
	pipToolchain.sources(p, "image")
	p.write("requirements.txt", "--no-index\n--find-links /wheels\ndep==1.0.0\n")

	wheels := gzipLayer(map[string][]byte{"/wheels/dep-1.0.0-py3-none-any.whl": []byte(wheel(t, "1.0.0"))})
	reference := serveRegistry(t, p.host).push("LANG=C.UTF-8", pythonLayer(t, p.host), wheels)

	line := strings.Replace(recipe(t, "An image"), "python:3.12", reference, 1)
	printed := p.sh(line + " 2>said")
	wantPrinted(t, printed, "1.0.0 image", 3)

	if said := p.sh("cat said"); strings.Contains(said, "outside") {
		t.Errorf("the recipe causes a warning:\n%s", said)
	}
}

// pythonLayer returns a layer with this host's shell, Python and pip. Its pip may install for the whole system.
func pythonLayer(t *testing.T, h *host) []byte {
	pips, _ := filepath.Glob("/usr/share/python-wheels/pip-*.whl")
	if len(pips) == 0 {
		lack(t, "python3-venv")
	}

	p := newProject(h)
	p.write("usr/bin/python", "#!/bin/sh\nexec /usr/bin/python3 \"$@\"\n")
	p.write("usr/bin/pip", "#!/bin/sh\nexec python "+pips[0]+"/pip \"$@\"\n")
	p.sh(`chmod +x usr/bin/*
		stdlib=$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
		libraries=$(ldd /bin/sh /usr/bin/python3 $stdlib/lib-dynload/*.so | awk '/0x/ && $(NF-1) ~ "^/" { print $(NF-1) }' | sort -u)
		tar -ch -I 'gzip -1' -f layer --hard-dereference --exclude EXTERNALLY-MANAGED --exclude 'config-3*' --exclude test \
			usr /bin/sh /usr/bin/python3 $stdlib $libraries ` + pips[0])

	layer, err := os.ReadFile(filepath.Join(p.dir, "layer"))
	if err != nil {
		t.Fatal(err)
	}
	return layer
}
