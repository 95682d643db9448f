//go:build integration && linux

package endtoend

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

func archiveOf(files map[string]string) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, content := range files {
		w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))})
		w.Write([]byte(content))
	}
	w.Close()
	return b.String()
}

// savedImage writes an archive as docker save does. Its image has programs of this machine, and their libraries.
func savedImage(t *testing.T, l *lab, programs ...string) string {
	t.Helper()

	files := map[string]string{}
	add := func(name, path string) {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(content)
	}

	for _, name := range programs {
		path, _ := exec.LookPath(name)
		add("bin/"+name, path)

		libraries, _ := exec.Command("ldd", path).Output() // an error: the program is static
		for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
			add(library[1:], library)
		}
	}

	layer := archiveOf(files)
	return l.file("image.tar", archiveOf(map[string]string{
		"layer.tar":     layer,
		"manifest.json": `[{"Config":"config.json","RepoTags":["tools:1"],"Layers":["layer.tar"]}]`,
		"config.json": fmt.Sprintf(`{"os":"linux","architecture":%q,"config":{"Env":["PATH=/bin"]},"rootfs":{"type":"layers","diff_ids":["sha256:%x"]}}`,
			runtime.GOARCH, sha256.Sum256([]byte(layer))),
	}))
}

// countProcesses returns how many processes of this machine have the command line.
func countProcesses(argv ...string) (n int) {
	paths, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range paths {
		if line, _ := os.ReadFile(path); string(line) == strings.Join(argv, "\x00")+"\x00" {
			n++
		}
	}
	return n
}

func TestRequiredImagesConfineTasks(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "setpriv", "setsid", "ldd", "find")

	for n, name := range []string{"root", "daemon"} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			h := l.host()
			u := lookup(t, name)
			image := savedImage(t, l, "sh", "sleep", "setsid", "find", "id")
			policy := l.file("policy.json", `{"images": "require"}`)

			home := filepath.Join(l.dir, "home")
			secret := home + "/pool-secret"
			h.sh("mkdir -m 755 " + home + " && echo key > " + home + "/private-key").ok(t)
			h.scagent("secret", "new", "-secret-file", secret).ok(t)
			h.sh("chown -R " + u.Uid + ":" + u.Gid + " " + home).ok(t)

			as := "setpriv --reuid " + u.Uid + " --regid " + u.Gid + " --clear-groups "
			if h.Run(as+"unshare --user --map-root-user --mount true") != nil {
				t.Skipf("user %s has no namespaces on this machine", name)
			}

			program := home + "/program" // only root can enter the directory of the original
			h.sh("install -m 755 " + binary(t) + " " + program).ok(t)

			h.Env = []string{"HOME=" + home, "XDG_RUNTIME_DIR=" + home}
			a := &agent{host: h, process: start(t, h.Command("setpriv", "--reuid", u.Uid, "--regid", u.Gid, "--clear-groups",
				program, "agent", "-state-dir", home+"/state", "-secret-file", secret, "-policy", policy, "-slots", "2"))}
			a.up()
			if strings.Contains(a.err.String(), "its policy requires images") {
				t.Fatalf("the agent of %s has no images: %s", name, a.err)
			}

			// The first task leaves files and a daemon. The second one runs meanwhile.
			seconds := fmt.Sprintf("9%d%d", os.Getpid(), n)
			id := a.call("submit", "-detach", "-image", image, "-shell",
				"echo > of-first; echo > /tmp/of-first; echo > /of-first; echo > /dev/shm/of-first; (setsid sleep "+seconds+" &); sleep "+seconds).ok(t)
			eventually(t, time.Minute, "the first task runs", func() (bool, any) {
				running := countProcesses("sleep", seconds)
				return running == 2, running
			})

			search := fmt.Sprintf(`for path in %s %s %s /proc/*/root%[1]s /proc/*/cwd/of-first; do test -e $path && echo $path; done
				find / -path /proc -prune -o -path /sys -prune -o \( -name of-first -o -name private-key -o -name pool-secret -o -type s \) -print
				test $(id -u) != 0 && echo searched`, home, secret, a.socket)
			a.call("submit", "-image", image, "-shell", search).want(t, 0, "searched\n")

			a.call("cancel", strings.TrimSpace(id)).ok(t)
			eventually(t, time.Minute, "the processes and files of the first task are gone", func() (bool, any) {
				running := countProcesses("sleep", seconds)
				files := h.sh("find " + home + " -name of-first").stdout
				return running == 0 && files == "", fmt.Sprint(running, " processes, files: ", files)
			})

			if r := a.call("submit", "-dry-run", "--", "true"); !strings.Contains(r.stdout+r.stderr, "-image") {
				t.Errorf("%s\nwant the advice to add -image", r)
			}
			if r := a.call("submit", "-image", image, "-git", "file://"+home, "--", "id"); !strings.Contains(r.stderr, "git_scheme_not_allowed") {
				t.Errorf("%s\nwant a refusal of the repository on the host", r)
			}

			if r := a.call("doctor"); strings.Contains(r.stdout+r.stderr, "image") {
				t.Errorf("%s\nwant no problem with images", r)
			}
			for command, want := range map[string]string{"invite": "only in images", "info": "1, 0 in use"} {
				if r := a.call(command); !strings.Contains(r.stdout+r.stderr, want) {
					t.Errorf("%s\nwant %q", r, want)
				}
			}
		})
	}
}
