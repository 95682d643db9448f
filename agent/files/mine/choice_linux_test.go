package mine_test

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/test/harness/snapshottest"
)

// wantFiles writes files, and checks that a snapshot has all but those whose line begins with a minus.
func wantFiles(t *testing.T, h *snapshottest.Host, lines ...string) {
	t.Helper()

	var want []string
	for _, line := range lines {
		line, isLeftOut := strings.CutPrefix(line, "- ")
		h.Write(line)
		if !isLeftOut {
			want = append(want, strings.Fields(line)[0])
		}
	}

	image, _ := h.Freeze()
	slices.Sort(want)
	if got := slices.Sorted(maps.Keys(h.Files(image))); !slices.Equal(got, want) {
		t.Errorf("the snapshot has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestSnapshotHasTheInstallationsOfPath(t *testing.T) {
	for name, c := range map[string]struct {
		path  string // below the home directory
		files []string
	}{
		"venv with the Python of uv": {"work/env/bin", []string{
			"home/me/work/env/pyvenv.cfg 644 home = $ROOT/home/me/.local/share/uv/python/3.13/bin",
			"home/me/work/env/bin/python -> $ROOT/home/me/.local/share/uv/python/3.13/bin/python",
			"home/me/work/env/lib/numpy.py 600 ",
			"home/me/.local/share/uv/python/3.13/bin/python 755 ",
			"home/me/.local/share/uv/python/3.13/lib/os.py 644 ",
			"- home/me/work/thesis 644 ",
		}},
		"environment of conda": {"conda/envs/a/bin conda/condabin", []string{
			"home/me/conda/conda-meta/history 644 ",
			"home/me/conda/condabin/conda 755 ",
			"home/me/conda/envs/a/conda-meta/history 644 ",
			"home/me/conda/envs/a/bin/python 755 ",
			"- home/me/conda/envs/a/conda-meta/state 644 a token",
			"- home/me/conda/envs/b/bin/python 755 ",
			"- home/me/conda/pkgs/archive 644 ",
		}},
		"nvm": {".nvm/versions/node/v22/bin", []string{
			"home/me/.nvm/versions/node/v22/bin/node 755 ",
			"home/me/.nvm/versions/node/v22/bin/npm -> ../lib/node_modules/npm/cli.js",
			"home/me/.nvm/versions/node/v22/lib/node_modules/npm/cli.js 755 ",
			"- home/me/.nvm/versions/node/v22/etc/npmrc 644 a token",
			"- home/me/.nvm/versions/node/v20/bin/node 755 ",
		}},
		"pyenv": {".pyenv/shims", []string{
			"home/me/.pyenv/shims/python 755 ",
			"home/me/.pyenv/versions/3.12/bin/python 755 ",
			"- home/me/.pyenv/.git/config 644 ",
		}},
		"rustup": {".cargo/bin", []string{
			"home/me/.cargo/bin/rustup 755 ",
			"home/me/.rustup/toolchains/stable/bin/rustc 755 ",
			"- home/me/.rustup/toolchains/stable/share/doc/index.html 644 ",
			"- home/me/.cargo/credentials.toml 644 ",
		}},
		"pipx": {".local/bin", []string{
			"home/me/.local/bin/black -> $ROOT/home/me/.local/share/pipx/venvs/black/bin/black",
			"home/me/.local/share/pipx/venvs/black/bin/black 755 ",
			"home/me/.local/share/pipx/venvs/black/pyvenv.cfg 644 ",
			"home/me/.local/lib/python3.11/site-packages/mine.py 644 ",
			"- home/me/.local/share/keyrings/login 644 ",
		}},
		"script with its interpreter": {"bin", []string{
			"home/me/bin -> dotfiles/bin",
			"home/me/dotfiles/bin/total 700 #!$ROOT/srv/perl/bin/perl -w",
			"srv/perl/bin/perl 755 ",
			"srv/perl/lib/strict.pm 644 ",
			"- home/me/dotfiles/bin/private 600 ",
			"- home/me/dotfiles/bin/below/file 644 ",
			"- home/me/dotfiles/bashrc 644 ",
		}},
		"script with the Python of a venv": {"bin", []string{
			"home/me/bin/report 755 #!$ROOT/home/me/envs/report/bin/python",
			"home/me/envs/report/pyvenv.cfg 644 ",
			"home/me/envs/report/bin/python -> $ROOT/usr/bin/python3",
			"home/me/envs/report/lib/tabulate.py 644 ",
			"usr/bin/python3 755 ",
		}},
		"link to a script among sources": {"bin", []string{
			"home/me/bin/deploy -> $ROOT/home/me/app/scripts/deploy",
			"home/me/app/scripts/deploy 755 ",
			"- home/me/app/lib/model.rb 644 ",
			"- home/me/app/.env.local 644 ",
		}},
		"repository with bin and lib": {"app/bin", []string{
			"home/me/app/bin/rails 755 ",
			"home/me/app/lib/model.rb 644 ",
			"- home/me/app/lib/token 600 ",
			"- home/me/app/.git/config 644 ",
			"- home/me/app/db/customers.sqlite 644 ",
		}},
		"libraries of the user": {"", []string{
			"home/me/R/x86_64-pc-linux-gnu-library/4.2/ggplot2/R 644 ",
			"home/me/perl5/lib/perl5/JSON.pm 644 ",
			"- home/me/R/analysis.R 644 ",
		}},
		"shared libraries in .local": {"", []string{
			"home/me/.local/lib/librate.so -> librate.so.1",
			"home/me/.local/lib/librate.so.1 600 ",
			"home/me/.local/lib/libstowed.so -> ../stow/libstowed.so",
			"home/me/.local/stow/libstowed.so 755 ",
			"home/me/.local/lib/x86_64-linux-gnu/libmeson.so 755 ",
			"home/me/.local/lib/python3.11/site-packages/mine.py 644 ",
			"- home/me/.local/lib/notes.socket 644 ",
			"- home/me/.local/lib/app/state 644 ",
		}},
		"home directory in PATH": {". .local", []string{"- home/me/run 755 ", "- home/me/.local/run 755 "}},
	} {
		t.Run(name, func(t *testing.T) {
			h := snapshottest.NewHost(t)
			for dir := range strings.FieldsSeq(c.path) {
				h.Env["PATH"] += ":$ROOT/home/me/" + dir
			}
			wantFiles(t, h, c.files...)
		})
	}
}

func TestNothingPrivateTravelsUnasked(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["PATH"] += ":$ROOT/usr/tool/bin"
	h.Write("etc/closed/file 644 ")
	if err := os.Chmod(h.Root+"/etc/closed", 0o750); err != nil {
		t.Fatal(err)
	}

	wantFiles(t, h,
		"etc/fonts.conf 644 ",
		"etc/to-private -> $ROOT/home/me/key",
		"usr/tool/bin/tool 700 ",
		"- usr/tool/lib/data 600 ",
		"- home/me/key 600 ",
		"- etc/password 640 ",
		"- etc/pip.conf 644 ",
		"- usr/tool/.netrc 644 ",
		"- usr/tool/lib/.npmrc 644 ",
		"- usr/tool/state/node.key 600 ",
		"- usr/tool/state/boot 600 ",
	)
}

func TestPythonPathTravelsWithItsPublicFiles(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["PYTHONPATH"] = "$ROOT/home/me/src"

	wantFiles(t, h,
		"home/me/src/tools/plot.py 644 ",
		"- home/me/src/tools/token 600 ",
		"- home/me/src/.envrc 644 ",
	)
}

func TestFlagsAddAndLeaveOutPaths(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Options.Include = []string{"$ROOT/home/me/models", "$ROOT/home/me/.netrc", "$ROOT/usr/share/fonts"}
	h.Options.Exclude = []string{"$ROOT/usr/share", "$ROOT/home/me/models/old"}

	wantFiles(t, h,
		"home/me/models/new 600 ",
		"home/me/.netrc 600 ",
		"usr/share/fonts/serif 644 ",
		"- home/me/models/old/first 644 ",
		"- usr/share/doc/README 644 ",
	)
}

func TestHomeAndStateAreRefusedAsAdditions(t *testing.T) {
	for path, want := range map[string]string{
		"home/me":                        "refusing to upload all of your home directory",
		"home/me/.local":                 "refusing to upload all of your home directory",
		"home/me/.local/state/scagent/1": "an agent's directory",
		"absent":                         "no such file",
	} {
		h := snapshottest.NewHost(t)
		h.Write("home/me/.local/state/scagent/1/node.key 600 ")
		h.Options.Include = []string{"$ROOT/" + path}

		if _, err := h.Fetch(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("-image-in %s gives %v, want %q", path, err, want)
		}
	}
}

func TestProjectSuppliesOnlyItsEnvironments(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Options.Project = "$ROOT/usr/src/app"
	h.Env["PATH"] += ":$ROOT/usr/src/app/build/bin"

	wantFiles(t, h,
		"usr/src/app/.venv/pyvenv.cfg 644 ",
		"usr/src/app/node_modules/left-pad/index.js 644 ",
		"- usr/src/app/main.py 644 ",
		"- usr/src/app/build/bin/app 755 ",
		"- usr/src/app/build/lib/app.so 755 ",
	)
}

func TestTasksGetOnlyTheVariablesThatChoosePrograms(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Write("env/pyvenv.cfg 644 ", "env/bin/python 755 ", "env/share/gdal/data 644 ")
	maps.Copy(h.Env, map[string]string{
		"PATH": "$ROOT/env/bin", "VIRTUAL_ENV": "$ROOT/env", "GDAL_DATA": "$ROOT/env/share/gdal", "LC_TIME": "de_DE",
		"TOKEN": "secret", "NOTES": "$ROOT/home/me/notes", "PWD": "$ROOT/env",
		"CPATH": ".:/absent:$ROOT/env/share:", "LOGIN": "$ROOT/env:password", "OTHERS": "/absent:$ROOT/home/me",
	})

	image, _ := h.Freeze()
	want := h.Expand("CPATH=.:/absent:$ROOT/env/share: " +
		"GDAL_DATA=$ROOT/env/share/gdal HOME=$ROOT/home/me LC_TIME=de_DE PATH=$ROOT/env/bin VIRTUAL_ENV=$ROOT/env")
	if got := strings.Join(image.Variants[0].Env, " "); got != want {
		t.Errorf("the variables are %s, want %s", got, want)
	}
}

func TestSnapshotListsEmptyDirectories(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Options.Exclude = []string{"$ROOT/home/me/.local/share"}
	h.Options.Project = "$ROOT/home/me/src/app"
	h.Write("home/me/src/app/main.c 644 ")
	wantFiles(t, h, "- home/me/.config/a 644 ", "- home/me/.local/share/b 644 ", "- home/me/.local/lib/c 644 ")

	image, _ := h.Freeze()
	listing, err := catalog.ReadListing(bytes.NewReader(h.Blob(image.Variants[0].Layers[0].Blob)))
	must(t, err)

	for path, want := range map[string]bool{
		"/var/tmp": true, "$ROOT/home/me/.config": true, "$ROOT/home/me/.local/lib": true, "$ROOT/home/me/.local/share": false,
		"$ROOT/home/me/src": true,
	} {
		node, err := listing.Root()
		must(t, err)
		for name := range strings.SplitSeq(h.Expand(path)[1:], "/") {
			if node != nil {
				node, err = node.Child(name, h.Load)
				must(t, err)
			}
		}

		if got := node != nil; got != want {
			t.Errorf("the snapshot lists %s: %v, want %v", path, got, want)
		}
	}
}

func TestDirectoryIsNamedWhenItFirstEnters(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["PATH"] += ":$ROOT/a:$ROOT/b"
	h.Write("usr/bin/cat 755 text", "b/empty 644 ")

	var got []string
	h.Options.Entered = func(dirs []catalog.DirSize) {
		for _, d := range dirs {
			got = append(got, d.Path)
		}
	}
	for _, name := range []string{"a/first", "a/second", "b/third"} {
		h.Write(name + " 755 text")
		h.Freeze()
	}

	if want := []string{h.Root + "/a", h.Root + "/b"}; !slices.Equal(got, want) {
		t.Errorf("the named directories are %q, want %q", got, want)
	}
}

func TestVariablesThatACommandCanReadAreNamed(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["HOME"] = "$ROOT/me"
	h.Env["PATH"] = "$ROOT/usr/bin"
	h.Write("usr/bin/tool 755 xTOOL_FILEx,TOOL_DIRS,TOOL_PRIVATE,TOOL_KEY,TOOL_GONE,TOOL_TEXT,NOT_UNREAD,HOME",
		"me/settings 644 a", "me/plugins/a 644 a", "me/private 600 a")

	for name, value := range map[string]string{
		"TOOL_FILE":    "$ROOT/me/settings",
		"TOOL_DIRS":    "/nowhere:$ROOT/me/plugins",
		"TOOL_PRIVATE": "$ROOT/me/private",
		"TOOL_KEY":     "$ROOT/me/settings",
		"TOOL_GONE":    "$ROOT/me/gone",
		"TOOL_TEXT":    "password:$ROOT/me/settings",
		"UNREAD":       "$ROOT/me/settings",
	} {
		t.Setenv(name, "") // the process supplies the names
		h.Env[name] = value
	}

	var got []mine.UnsentVariable
	h.Options.Commands = []string{"absent", "tool"}
	h.Options.Unsent = func(variables []mine.UnsentVariable) { got = variables }
	h.Freeze()

	want := []mine.UnsentVariable{{Name: "TOOL_DIRS"}, {Name: "TOOL_FILE", File: h.Root + "/me/settings"}}
	if !slices.Equal(got, want) {
		t.Errorf("the named variables are %v, want %v", got, want)
	}
}
