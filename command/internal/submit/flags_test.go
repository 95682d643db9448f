package submit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// requestOf returns the request for the arguments of submit.
func requestOf(t *testing.T, stdin string, args ...string) (*api.SubmitRequest, *taskbuild.Builder, error) {
	t.Helper()
	o, err := cmdtest.Parsed(Flags, args)
	if err != nil {
		return nil, nil, err
	}
	r, b, err := o.request(strings.NewReader(stdin), func(string) {})
	if err == nil {
		*r.Task.Task() = b.Task
		o.SetOptions(&r.Options)
	}
	return r, b, err
}

// sameJSON reports whether two texts are the same value.
func sameJSON(a, b string) bool {
	var x, y any
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && reflect.DeepEqual(x, y)
}

func TestSubmitRequests(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "-rf.py")
	if err := os.WriteFile(script, []byte("print(1)\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	colon := filepath.Join(dir, "a:b")
	if err := os.WriteFile(colon, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, f := range []string{script, colon} {
		if err := os.Chtimes(f, time.Time{}, time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)); err != nil {
			t.Fatal(err)
		}
	}
	body := filepath.Join(dir, "body.json")
	write := func(s string) { os.WriteFile(body, []byte(s), 0o600) }
	write(`{"task":{"kind":"command","argv":["a"],"env":{"A":"1","B":"2"}},"target":{"all":true},"options":{"retry":2}}`)

	for _, c := range []struct {
		name string
		args []string
		want string // JSON of the request
	}{
		{"command", []string{"echo", "-all", "x"}, `{"task":{"kind":"command","argv":["echo","-all","x"]},"target":{},"options":{}}`},
		{"help of the command", []string{"df", "-h"}, `{"task":{"kind":"command","argv":["df","-h"]},"target":{},"options":{}}`},
		{"after --", []string{"-all", "--", "-weird", "--", "-h"}, `{"task":{"kind":"command","argv":["-weird","--","-h"]},"target":{"all":true},"options":{}}`},
		{"shell", []string{"-shell", "a | b"}, `{"task":{"kind":"command","shell":"a | b"},"target":{},"options":{}}`},
		{"function", []string{"-func", "f", `{"w":1}`, "2"}, `{"task":{"kind":"function","name":"f","args":[{"w":1},2]},"target":{},"options":{}}`},
		{"js", []string{"-js", "x=>x", `"s"`}, `{"task":{"kind":"js","args":["s"],"source":"x=\u003ex"},"target":{},"options":{}}`},
		{"js of a file", []string{"-js", "@" + script}, `{"task":{"kind":"js","source":"print(1)\n"},"target":{},"options":{}}`},
		{"file", []string{"-file", script, "--", "-x", "1"}, `{"task":{"kind":"file","name":"-rf.py","args":["-x","1"],"content_base64":"cHJpbnQoMSkK"},"target":{},"options":{}}`},
		{"git", []string{"-git", "u/r", "-ref", "v1", "-pre", "make", "-post", "rm x", "--", "./x", "-v"},
			`{"task":{"kind":"git","argv":["./x","-v"],"url":"u/r","ref":"v1","pre":[["sh","-c","make"]],"post":[["sh","-c","rm x"]]},"target":{},"options":{}}`},
		{"targets", []string{"-where", "slots > 1", "-one", "-prefer", "free", "-except", "a,b", "-except=c", "x"},
			`{"task":{"kind":"command","argv":["x"]},"target":{"where":"slots \u003e 1","n":1,"prefer":"free","except":["a","b","c"]},"options":{}}`},
		{"names", []string{"-on", "a, b", "-on", "c", "-force", "x"}, `{"task":{"kind":"command","argv":["x"]},"target":{"on":["a","b","c"],"force":true},"options":{}}`},
		{"options", []string{"-timeout", "1.5s", "-attempts", "1", "-retry", "2", "-retry-wait", "3s", "-priority", "-3", "-slots", "2", "-expect", "4", "-wait-workers", "1m", "x"},
			`{"task":{"kind":"command","argv":["x"]},"target":{},"options":{"timeout_seconds":1.5,"attempts":1,"retry":2,"retry_wait_seconds":3,"priority":-3,"slots":2,"wait_workers_seconds":60,"expect":4}}`},
		{"with", []string{"-env", "A=1", "-env", "B==", "-dir", "/tmp", "-stdin", "-out", "*.csv", "-in", script, "-in", colon + ":d/x", "x"},
			`{"task":{"kind":"command","argv":["x"],"env":{"A":"1","B":"="},"dir":"/tmp","stdin_base64":"aW4=","inputs":[{"name":"-rf.py","content_base64":"cHJpbnQoMSkK","mode":493,"mod_time":"2020-01-01T00:00:00.000000000Z"},{"name":"d/x","content_base64":"eA==","mode":384,"mod_time":"2020-01-01T00:00:00.000000000Z"}],"outputs":["*.csv"],"pack_outputs":true},"target":{},"options":{}}`},
		{"name with a colon", []string{"-in", colon + ":", "x"},
			`{"task":{"kind":"command","argv":["x"],"inputs":[{"name":"a:b","content_base64":"eA==","mode":384,"mod_time":"2020-01-01T00:00:00.000000000Z"}]},"target":{},"options":{}}`},
		{"task", []string{"-task", body, "-env", "B=3", "-retry", "1"},
			`{"task":{"kind":"command","argv":["a"],"env":{"A":"1","B":"3"}},"target":{"all":true},"options":{"retry":1}}`},
		{"task, another target", []string{"-task", body, "-on", "n1"},
			`{"task":{"kind":"command","argv":["a"],"env":{"A":"1","B":"2"}},"target":{"on":["n1"]},"options":{"retry":2}}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, _, err := requestOf(t, "in", c.args...)
			if err != nil {
				t.Fatalf("submit %q: %v", c.args, err)
			}
			if got, _ := json.Marshal(r); !sameJSON(string(got), c.want) {
				t.Errorf("submit %q\ngot  %s\nwant %s", c.args, got, c.want)
			}
		})
	}
}

func TestSubmitTaskFiles(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"a task alone", `{"kind":"function","name":"f","args":[1]}`, `{"kind":"function","name":"f","args":[1]}`},
		{"the original's github", `{"type":"github","user":"u","repo":"r","cmds":{"pre":[{"cmd":"git","args":["checkout","v1"]}],"cmd":{"cmd":"./x","args":["-p",80]}}}`,
			`{"kind":"git","argv":["./x","-p","80"],"url":"https://github.com/u/r","pre":[["git","checkout","v1"]]}`},
		{"the original's function", `{"type":"function","func":"function(a){return a}","args":[1]}`,
			`{"kind":"js","args":[1],"source":"function(a){return a}"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, _, err := requestOf(t, c.in, "-task", "-")
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := json.Marshal(r.Task); !sameJSON(string(got), c.want) {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
	for in, want := range map[string]string{
		``:   "invalid JSON",
		`[]`: "-: the file is a list, expected an object",
		`{}`: `expected an object with "task" or "kind"`,
		`{"task":{"kind":"command","argvv":["x"]}}`: `unknown field "argvv"`,
		`{"type":"perl"}`:             `type is "perl"`,
		`{"type":"file"}`:             `needs fileName`,
		`{"kind":"command","argv":1}`: "argv",
		`{"type":"github","user":"u","repo":"r","cmds":{"cmd":{"cmd":"x","args":[{}]}}}`: "neither a string nor a number",
	} {
		if _, _, err := requestOf(t, in, "-task", "-"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("-task %s = %v, want one line with %q", in, err, want)
		}
	}
}

func TestSubmitUsageErrors(t *testing.T) {
	for _, c := range []struct {
		args string
		want string
	}{
		{"-timeout 1d x", `invalid -timeout "1d": expected a duration such as`},
		{"-timeout -5s x", `invalid -timeout "-5s": expected a duration`},
		{"-timeout 1e9h x", "expected a duration"},
		{"-n 0% y", "a percentage such as 50%"},
		{"-n 101% y", "expected 1 to 100"},
		{"-slots -1 y", `expected 0 or more, or "all"`},
		{"-need gpu y", "expected gpu=N"},
		{"-need memory=8 y", "such as memory=8GB"},
		{"-n x y", `invalid -n "x": expected a whole number`},
		{"-n 99999999999 y", "expected a whole number"},
		{"-n 0 y", "invalid -n 0: expected at least 1"},
		{"-n -1 y", "invalid -n -1: expected at least 1"},
		{"-one -n 2 x", "-one can't be used with -n"},
		{"-all=maybe x", "expected true or false"},
		{"-all -on n1 x", "-all can't be combined with -on"},
		{"-on a,,b x", "expected names separated by commas"},
		{"-force x", "force works only for named workers"},
		{"-attempts 0 x", "attempts is 0"},
		{"-where ( x", "-where: "},
		{"-where= x", "-where is empty"},
		{"-prefer name x", "-prefer: "},
		{"-shell a -func b", "-shell and -func can't be used together"},
		{"-shell a b", `unexpected argument "b" after -shell`},
		{"-func= x", "-func is empty"},
		{"-func f hello", `argument 1 ("hello") isn't valid JSON`},
		{"-git u/r", "-git needs a command"},
		{"-ref v1 x", "-ref needs -git"},
		{"-interpreter sh x", "-interpreter needs -shell, -file, -py or -node"},
		{"-env NO_SUCH_VARIABLE x", "use NAME=VALUE"},
		{"-in : x", "expected FILE or FILE:NAME"},
		{"-in f:../x x", `the file name "../x" points outside the work directory`},
		{"-in f:/x x", "points outside the work directory"},
		{"-in a/f -in b/f x", `two files would be uploaded as "f"`},
		{"-in /dev/null x", "is not a regular file"},
		{"-in flags_test.go:. x", "give it a name with -in FILE:NAME"},
		{"-in /nowhere/f x", "no such file"},
		{"-file /nowhere/f", "-file: can't read /nowhere/f"},
		{"-js @/nowhere/f", "-js: open /nowhere/f"},
		{"-out /etc/x x", "points outside the work directory"},
		{"-out-dir d x", "-out-dir needs -out"},
		{"-dir rel x", "expected an absolute path"},
		{"-fold -json x", "-fold can't be used with -json"},
		{"-fold -json-stream x", "-fold can't be used with -json-stream"},
		{"-renew -local x", "-local can't be used with -renew"},
		{"-renew -project x", " -renew"},
		{"-project-root .. -reuse x", "-project-root "},
		{"-stdin -task -", "both read standard input"},
	} {
		_, _, err := requestOf(t, "", strings.Fields(c.args)...)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("submit %s = %v, want one line with %q", c.args, err, c.want)
		}
	}
	if _, _, err := requestOf(t, "", ""); err == nil || !strings.Contains(err.Error(), "the command is empty") {
		t.Errorf(`submit "" = %v`, err)
	}
}

func TestDryRunAcceptsFlagsThatImplyDetach(t *testing.T) {
	for _, args := range []string{"-every 1h -dry-run x", "-at +1h -dry-run x"} {
		if _, _, err := requestOf(t, "", strings.Fields(args)...); err != nil {
			t.Errorf("submit %s: %v", args, err)
		}
	}
}

func TestLargeContentsAreUploaded(t *testing.T) {
	dir := t.TempDir()
	var args []string
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, make([]byte, tasks.MaxInlineBytes), 0o644); err != nil {
			t.Fatal(err)
		}
		args = append(args, "-in", path)
	}
	big := filepath.Join(dir, "big")
	if err := os.WriteFile(big, make([]byte, tasks.MaxInlineBytes+1), 0o644); err != nil {
		t.Fatal(err)
	}
	stdin := strings.Repeat("x", tasks.MaxInlineBytes+10)
	r, b, err := requestOf(t, stdin, append(args, "-in", big, "-stdin", "cmd")...)
	if err != nil {
		t.Fatal(err)
	}

	store := &sizedUploads{}
	if err := b.Upload(t.Context(), store); err != nil {
		t.Fatal(err)
	}
	sizes := store.sizes

	// Four files of 64 KiB are the most that travel inside a task.
	if want := []int{tasks.MaxInlineBytes, tasks.MaxInlineBytes + 1, len(stdin)}; !reflect.DeepEqual(sizes, want) {
		t.Errorf("sizes of uploads = %v, want %v", sizes, want)
	}
	for i, in := range r.Task.Inputs {
		want := []string{"", "", "", "", "aaa", "bbb"}[i]
		if in.Blob != want || (want == "") != (len(in.Inline) == tasks.MaxInlineBytes) {
			t.Errorf("input %s: blob %q, %d bytes inline; want blob %q", in.Name, in.Blob, len(in.Inline), want)
		}
	}
	if c := r.Task.Stdin; c.Blob != "ccc" || c.Inline != nil {
		t.Errorf("stdin: blob %q, inline %v; want the blob ccc", c.Blob, c.Inline != nil)
	}
}

// treeOf lists the entries of a task's tree.
func treeOf(t *testing.T, task *tasks.Task) (list []string) {
	t.Helper()
	if task.Tree == nil {
		return nil
	}
	r := filetree.NewReader(bytes.NewReader(task.Tree.Inline))
	for {
		e, note, err := r.Next()
		if err == io.EOF {
			return list
		}
		if err != nil || note != "" {
			t.Fatal(note, err)
		}
		list = append(list, fmt.Sprintf("%s %s", e.Name, e.Mode))
	}
}

func TestDirectoriesOfIn(t *testing.T) {
	dir := t.TempDir()
	for _, f := range []string{"d/empty/", "d/f", "d/x.o", "d/sub/x.o", "d/sub/f", "a:b/f", "job.sh"} {
		path := dir + "/" + f
		err := os.MkdirAll(path[:strings.LastIndex(path, "/")], 0o755)
		if err == nil && !strings.HasSuffix(f, "/") {
			err = os.WriteFile(path, []byte("x"), 0o640)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Symlink("f", dir+"/d/l"), os.Symlink("/usr/bin/python3", dir+"/d/python")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	for _, c := range []struct {
		args, want, notes string
	}{
		{"-in d:in x", "in drwxr-xr-x|in/empty drwxr-xr-x|in/f -rw-r-----|in/l Lrwxrwxrwx|in/python Lrwxrwxrwx|in/sub drwxr-xr-x|in/sub/f -rw-r-----|in/sub/x.o -rw-r-----|in/x.o -rw-r-----",
			"d/python was uploaded as a symbolic link, because its target /usr/bin/python3 is outside the directory"},
		{"-in d -exclude *.o -exclude sub/f -exclude python x", "d drwxr-xr-x|d/empty drwxr-xr-x|d/f -rw-r-----|d/l Lrwxrwxrwx|d/sub drwxr-xr-x", ""},
		{"-in a:b x", "a:b drwxr-xr-x|a:b/f -rw-r-----", ""},
		{"-in . -exclude d -exclude a* -file job.sh", "", ""},
		{"-in . -exclude d -exclude a* x", "job.sh -rw-r-----", ""},
	} {
		o, err := cmdtest.Parsed(Flags, strings.Fields(c.args))
		if err != nil {
			t.Fatal(err)
		}
		var notes []string
		r, err := readRequest(o, strings.NewReader(""), func(s string) { notes = append(notes, s) })
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(treeOf(t, r.Task.Task()), "|"); got != c.want || strings.Join(notes, "|") != c.notes {
			t.Errorf("submit %s sends\n%q, notes %q, want\n%q, notes %q", c.args, got, notes, c.want, c.notes)
		}
	}
}
