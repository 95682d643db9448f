// Package original converts the task objects of strongloop/supercluster, the predecessor of
// scagent, to tasks. Use it to submit existing task objects from a Go program:
//
//	object := []byte(`{"type":"file","fileName":"exFile.js","args":["--port",9997]}`)
//	task, err := original.Task(object, original.InDir("."))
//
// It accepts all three types of object unchanged:
//
//	{"type":"file","fileName":"exFile.js","args":["--port",9997]}
//
//	{"type":"github","user":"strongloop","repo":"slc","dir":"/tmp",
//	 "cmds":{"pre":[{"cmd":"git","args":["checkout","v1.1"]}],
//	         "cmd":{"cmd":"./bin/slc","args":["help"]},
//	         "post":[]}}
//
//	{"type":"function","func":"function(a,b){return a+b}","args":[1,2]}
//
// A repository's URL begins with https://github.com/, unless the object gives another prefix in
// "git_base". Numbers among a program's arguments become strings, as in supercluster. An unknown
// key is an error.
package original

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// GitHub is the default prefix of repository URLs. An object can override it with "git_base".
const GitHub = "https://github.com/"

// object is a task object. It has the keys of all three types.
type object struct {
	Type     string            `json:"type"`
	Args     []json.RawMessage `json:"args"`
	FileName string            `json:"fileName"`
	User     string            `json:"user"`
	Repo     string            `json:"repo"`
	Dir      string            `json:"dir"`
	GitBase  string            `json:"git_base"`
	Cmds     struct {
		Pre  []command `json:"pre"`
		Cmd  command   `json:"cmd"`
		Post []command `json:"post"`
	} `json:"cmds"`
	Func string `json:"func"`
}

type command struct {
	Cmd  string            `json:"cmd"`
	Args []json.RawMessage `json:"args"`
}

// Is reports whether b looks like a supercluster task object, that is, a JSON object with a "type"
// key.
func Is(b []byte) bool {
	var o struct {
		Type *string `json:"type"`
	}
	return json.Unmarshal(b, &o) == nil && o.Type != nil
}

// Task converts the supercluster task object b to a task. For an object of type "file", it calls
// open to read the file. [InDir] returns a suitable function. Errors wrap tasks.ErrBadTask and fit
// on one line.
func Task(b []byte, open func(fileName string) (tasks.Content, error)) (tasks.Task, error) {
	t, err := task(b, open)
	if err != nil {
		return tasks.Task{}, fmt.Errorf("%w: %w", tasks.ErrBadTask, err)
	}
	return t, nil
}

func task(b []byte, open func(string) (tasks.Content, error)) (t tasks.Task, err error) {
	var o object
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&o); err != nil {
		return t, text.JSONError(b, err, "the task")
	}

	if _, err := d.Token(); err != io.EOF {
		return t, errors.New("expected one object, but more text follows it")
	}

	switch o.Type {
	case "file":
		return o.fileTask(open)
	case "github":
		return o.gitTask()
	case "function":
		return o.jsTask()
	}
	return t, fmt.Errorf("type is %.40q, expected file, github or function", o.Type)
}

// fileTask converts an object of type file.
func (o *object) fileTask(open func(string) (tasks.Content, error)) (tasks.Task, error) {
	if o.FileName == "" {
		return tasks.Task{}, errors.New("a task of type file needs fileName")
	}

	args, err := words(o.Args)
	if err != nil {
		return tasks.Task{}, err
	}
	content, err := open(o.FileName)
	if err != nil {
		return tasks.Task{}, err
	}

	t := tasks.Task{Kind: tasks.File, Name: filepath.Base(o.FileName), Content: &content}
	for _, arg := range args {
		t.Args = append(t.Args, tasks.JSONWord(arg))
	}
	return t, nil
}

// gitTask converts an object of type github.
func (o *object) gitTask() (tasks.Task, error) {
	if o.User == "" || o.Repo == "" {
		return tasks.Task{}, errors.New("a task of type github needs user and repo")
	}

	argv, err := o.Cmds.Cmd.argv()
	if err != nil {
		return tasks.Task{}, fmt.Errorf("cmds.cmd: %w", err)
	}
	pre, err := argvs(o.Cmds.Pre)
	if err != nil {
		return tasks.Task{}, fmt.Errorf("cmds.pre: %w", err)
	}
	post, err := argvs(o.Cmds.Post)
	if err != nil {
		return tasks.Task{}, fmt.Errorf("cmds.post: %w", err)
	}

	base := strings.TrimSuffix(cmp.Or(o.GitBase, GitHub), "/") + "/"
	return tasks.Task{
		Kind: tasks.Git,
		URL:  base + o.User + "/" + o.Repo,
		Dir:  o.Dir,
		Argv: argv,
		Pre:  pre,
		Post: post,
	}, nil
}

// jsTask converts an object of type function.
func (o *object) jsTask() (tasks.Task, error) {
	if o.Func == "" {
		return tasks.Task{}, errors.New("a task of type function needs func, its source")
	}
	return tasks.Task{Kind: tasks.JS, Source: o.Func, Args: o.Args}, nil
}

func argvs(cs []command) ([][]string, error) {
	var list [][]string
	for i := range cs {
		argv, err := cs[i].argv()
		if err != nil {
			return nil, err
		}
		list = append(list, argv)
	}
	return list, nil
}

func (c *command) argv() ([]string, error) {
	if c.Cmd == "" {
		return nil, errors.New("a command needs cmd")
	}
	args, err := words(c.Args)
	return append([]string{c.Cmd}, args...), err
}

// words returns the arguments of a program, which are strings or numbers, as strings.
func words(args []json.RawMessage) ([]string, error) {
	var ws []string
	for _, a := range args {
		var s string
		var n json.Number
		switch {
		case json.Unmarshal(a, &s) == nil:
			ws = append(ws, s)
		case json.Unmarshal(a, &n) == nil:
			ws = append(ws, n.String())
		default:
			return nil, fmt.Errorf("the argument %.80s is neither a string nor a number", a)
		}
	}
	return ws, nil
}

// InDir returns an open function for [Task] that reads files into memory, and resolves relative
// names against dir. It rejects files larger than tasks.MaxInlineBytes, which must be uploaded with
// Agent.PutBlob instead.
func InDir(dir string) func(string) (tasks.Content, error) {
	return func(name string) (tasks.Content, error) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		b, err := ReadFile(name, tasks.MaxInlineBytes)
		return tasks.Content{Inline: b}, err
	}
}

// ReadFile reads a file that a task object refers to. It must be a regular file of at most limit
// bytes, because the object may come from another user, and reading a special file could block or
// never end.
func ReadFile(name string, limit int64) ([]byte, error) {
	st, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, err
	case !st.Mode().IsRegular():
		return nil, fmt.Errorf("fileName %.200q is not a regular file", name)
	}

	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	b, err := io.ReadAll(io.LimitReader(f, limit+1)) // don't trust st.Size, which is 0 for files in /proc
	if err == nil && int64(len(b)) > limit {
		err = fmt.Errorf("fileName %.200q has more than %d bytes; hint: send it as a task of kind file with a blob", name, limit)
	}
	return b, err
}
