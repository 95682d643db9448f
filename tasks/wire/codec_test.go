package wire

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/test/harness/bounds"
	"github.com/scagent/scagent/test/harness/suite"
)

var update = flag.Bool("update", false, "write the golden files")

var testOffer = Offer{
	Key: Key{Task: tasks.ID{0: 1, 15: 7}, N: 2}, Run: tasks.ID{0: 3, 15: 4}, Index: 5, Slots: 6, Priority: -7,
	Timeout: 8 * time.Second, AtMostOnce: true, Durable: true, Spec: []byte("spec"),
}

var testOutcome = tasks.Outcome{
	Code: tasks.Signalled, Exit: -3, Signal: "SIGKILL", Text: "killed", Value: []byte("value"), Encoding: tasks.JSON,
	Outputs: []tasks.OutputFile{
		{Name: "a/b", Mode: 0o640, Content: tasks.Content{Inline: []byte("inline")}},
		{Name: "c", Mode: 0o755, Content: tasks.Content{Blob: strings.Repeat("0a", 32), Size: 1 << 40}},
	},
	Steps:   []tasks.Step{{Stage: "pre", Command: "make all", Exit: 2}, {Stage: "cmd", Command: "x", Exit: -1, Signal: "SIGTERM"}},
	Started: time.Unix(1_700_000_000, 1), Finished: time.Unix(1_700_000_001, 2),
	Fault: tasks.FaultWorker, User: 3 * time.Millisecond, System: 4 * time.Millisecond, MaxRSS: 5 << 20, StdoutBytes: 6, StderrBytes: 7,
}

var testCopy = tasks.CheckpointCopy{Content: tasks.Content{Blob: strings.Repeat("c", 64), Size: 9}, Ran: time.Hour}

var testTask = tasks.Task{
	Kind: tasks.Git, Argv: []string{"make", "", "all"}, Shell: "echo $HOME", Name: "name",
	Args: []json.RawMessage{json.RawMessage(`1`), json.RawMessage(`{"a":null}`)}, Content: &tasks.Content{Inline: []byte("#!/bin/sh")}, Interpreter: "sh", URL: "https://example.org/r.git", Ref: "main",
	Pre: [][]string{{"a", "b"}, {"c"}}, Post: [][]string{{"d"}}, Source: "() => 1",
	Env: map[string]string{"B": "2", "A": "1", "C": ""}, Dir: "/tmp", Stdin: &tasks.Content{},
	Inputs: []tasks.Input{
		{Name: "in", Mode: 0o600, ModTime: time.Unix(1_700_000_000, 1), Content: tasks.Content{Inline: []byte("x")}},
		{Name: "big", Content: tasks.Content{Blob: strings.Repeat("f", 64), Size: 9}},
	},
	Outputs: []string{"*.log"}, Tree: &tasks.Content{Inline: []byte("tree")}, PackOutputs: true, NoSubmodules: true, StdinStream: "stream", InputText: "a.log", JobInputs: []tasks.JobInput{{Job: tasks.ID{0: 1, 15: 2}, Pattern: "part-*"}},
	UsesSlot:      true,
	Metadata:      map[string]string{"tenant": "7", "empty": ""},
	OutputsAlways: []string{"report.xml"},
	Added:         tasks.Added{Packed: []byte{0xc0}, By: "ann", FileValue: true, Awaited: true, Bound: true, Depth: 2, Origin: &tasks.Origin{Values: []string{"a", "b"}, Places: map[string]string{"x": "y"}}, Grace: 30 * time.Second, Need: "gpu=1", Ship: "linux/arm64", Owner: "ann@n1", RunName: "frames"},
	Setup: &tasks.Setup{
		Line: "npm ci", Apart: true, WithoutCommit: true, TaskEnv: []string{"A"}, Tree: &tasks.Content{Inline: []byte("tree")},
		Inputs: []tasks.Input{{Name: "lock", Mode: 0o644, ModTime: time.Unix(1_700_000_000, 1), Content: tasks.Content{Inline: []byte("x")}}},
	},
	Image: &tasks.Image{Name: "python:3.12", Digest: "sha256:00", Variants: []tasks.ImageVariant{
		{Platform: "linux/arm64", Env: []string{"A=1"}, Layers: []tasks.Content{{Blob: strings.Repeat("e", 64), Size: 9}}},
	}},
	Checkpoint: &tasks.Checkpoint{Paths: []string{"state", "logs"}, Every: time.Minute, From: []tasks.CheckpointCopy{testCopy}},
	Callee:     &tasks.Callee{File: "fit.py", Version: "3.12", OwnInputs: []string{"a"}, OwnEnv: []string{"N"}},
}

// earlierTask is testTask with the fields that protocol version 1 had.
func earlierTask() *tasks.Task {
	t := testTask
	t.Tree, t.StdinStream, t.PackOutputs, t.NoSubmodules = nil, "", false, false
	t.InputText, t.By, t.FileValue, t.Awaited, t.Bound, t.Origin = "", "", false, false, false, nil
	t.Depth = 0
	t.Grace, t.JobInputs = 0, nil
	t.Need, t.UsesSlot = "", false
	t.Ship, t.Metadata = "", nil
	t.OutputsAlways = nil
	t.Owner = ""
	t.RunName = ""
	t.Setup, t.Image = nil, nil
	t.Checkpoint = nil
	t.Callee = nil
	t.Inputs = slices.Clone(t.Inputs)
	for i := range t.Inputs {
		t.Inputs[i].ModTime = time.Time{}
	}
	return &t
}

func TestUnknownOptionalFieldIsIgnored(t *testing.T) {
	got, err := DecodeTask(append(AppendTask(nil, earlierTask()), 200, 1, 'x'))
	if err != nil || !reflect.DeepEqual(&got, earlierTask()) {
		t.Errorf("an optional field that is not known: %+v, %v, want the task without it", got, err)
	}
}

// withoutOutputsAlways leaves out the one field that changes the bytes of another.
func withoutOutputsAlways(t tasks.Task) *tasks.Task {
	t.OutputsAlways = nil
	return &t
}

func TestOlderWorkerReadsOutputsAlwaysAsOutputs(t *testing.T) {
	spec := AppendTask(nil, &tasks.Task{Outputs: []string{"a"}, OutputsAlways: []string{"b"}})

	known, cut := bytes.CutSuffix(spec, []byte{fieldAlways, 1, 1})
	task, err := DecodeTask(known)

	if !cut || err != nil || !slices.Equal(task.Outputs, []string{"a", "b"}) {
		t.Errorf("without its last field, %q has the outputs %q, %v; want a and b", spec, task.Outputs, err)
	}
}

// An older worker must refuse a shipped program, and may ignore metadata.
func TestShipIsRequiredAndMetadataOptional(t *testing.T) {
	spec := AppendTask(nil, &tasks.Task{Added: tasks.Added{Ship: "a/b"}, Metadata: map[string]string{"k": "v"}})
	if want := "\x01" + "\x18\x03a/b" + "\x4b\x05\x01\x01k\x01v"; string(spec) != want {
		t.Errorf("AppendTask = %q, want %q", spec, want)
	}
}

// everyFieldSet fails if a field of the test value v is empty. So a new field fails the test until it
// is encoded.
func everyFieldSet(t *testing.T, v any) {
	t.Helper()
	rv := reflect.ValueOf(v)
	for i := range rv.NumField() {
		if rv.Field(i).IsZero() {
			t.Errorf("%T.%s is not covered: encode it, and set it in the test value", v, rv.Type().Field(i).Name)
		}
	}
}

func TestTaskSurvivesEncoding(t *testing.T) {
	full := testTask
	full.Notes = full.Notes.With("scagent-note", "x")
	full.OutputsTemp = []string{"*.o"}
	full.OwnHome = true
	full.HostHome = true
	full.ArgInBlob = true
	full.Entrypoint = true
	full.Mounts = []tasks.Mount{{Dir: "/srv/data", Path: "/data"}}
	full.SecretEnv = map[string]string{"TOKEN": "t"}
	full.Project = &tasks.Project{Path: "/p\xe9", Alias: "/a", Start: "s", Programs: []string{"bin"}, Logs: []string{"log"}, Joblog: "/j", Umask: "077", SentAt: time.Unix(9, 0)}
	full.Project.OwnRepositories = []string{".git"}
	full.Project.RebuiltRepositories = []string{"a/.git"}
	full.Terminal = &tasks.Terminal{Type: "xterm", Rows: 24, Columns: 80}
	full.Draft = &unsent.Draft{Reason: "r", Stdin: "s", Place: "p", By: "b", Files: []unsent.DraftFile{{Path: "a", Name: "b", Pattern: "c"}}}
	full.KeepFailed = time.Hour
	full.Always = true
	full.Discard = []string{"*.log"}
	everyFieldSet(t, full)
	everyFieldSet(t, full.Added)

	configured := tasks.ImageVariant{Entrypoint: []string{"/entry"}, Cmd: []string{"a", ""}, WorkDir: "/app", User: "app"}
	held := []tasks.Input{{Name: "a"}, {Name: "b", Content: tasks.Content{Blob: "h", Holder: "w1"}}}
	for name, task := range map[string]tasks.Task{
		"every field": full,
		"setup":       {Setup: &tasks.Setup{Line: "make", Timeout: time.Hour, Copy: true}},
		"image":       {Image: &tasks.Image{Variants: []tasks.ImageVariant{{}, configured}}},
		"holders":     {Inputs: held, Setup: &tasks.Setup{Line: "make", Apart: true, Inputs: held[1:]}},
		"empty":       {},
		"function":    {Kind: tasks.Function, Name: "f", Added: tasks.Added{Packed: []byte{1, 2, 3}}},
		"arguments":   {Kind: tasks.Function, Name: "f", Content: &tasks.Content{Blob: "b", Size: 3}},
		"other kind":  {Kind: "fax", Name: "f"},
		"no env":      {Kind: tasks.Command, Argv: []string{"true"}},
	} {
		b := AppendTask([]byte("before"), &task)
		got, err := DecodeTask(b[len("before"):])
		if err != nil || !reflect.DeepEqual(got, task) {
			t.Errorf("%s: DecodeTask(AppendTask(t)) =\n%+v, %v, want\n%+v", name, got, err, task)
		}
	}
}

func TestDecodedTaskDoesNotReferToSpec(t *testing.T) {
	b := AppendTask(nil, &testTask)
	got, err := DecodeTask(b)
	if err != nil {
		t.Fatal(err)
	}
	for i := range b {
		b[i] = 0xff
	}
	if !reflect.DeepEqual(got, testTask) {
		t.Errorf("the task has changed with the spec: %+v", got)
	}
}

func TestFunctionTaskDecodesWithTwoAllocations(t *testing.T) {
	suite.LimitsAllocations(t)

	b := AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: "scagent.noop", Added: tasks.Added{Packed: []byte{0xc0}}})
	if n := testing.AllocsPerRun(100, func() {
		if _, err := DecodeTask(b); err != nil {
			t.Fatal(err)
		}
	}); n > 2 {
		t.Errorf("DecodeTask of a function task allocates %v times, want at most 2", n)
	}
}

func TestDamagedSpecsAreErrors(t *testing.T) {
	good := AppendTask(nil, &testTask)
	for n := range good {
		got, err := DecodeTask(good[:n])
		if err != nil && !errors.Is(err, ErrBadSpec) {
			t.Errorf("%d of %d bytes: %v, want ErrBadSpec", n, len(good), err)
		}
		if err == nil && reflect.DeepEqual(got, testTask) {
			t.Errorf("%d of %d bytes are the whole task", n, len(good))
		}
	}
	for name, b := range map[string][]byte{
		"nothing":             {},
		"version 0":           {0},
		"version 2":           {2},
		"field 0":             {1, 0, 0},
		"unknown field":       {1, 63, 0},
		"fields out of order": {1, 5, 1, 'x', 2, 1, 'x'},
		"copy without setup":  {1, 31, 0},
		"user without image":  {1, 81, 0},
		"field twice":         {1, 2, 1, 'x', 2, 1, 'x'},
		"length past the end": {1, 2, 9, 'x'},
		"length of 2^64-1":    {1, 2, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1},
		"count past the end":  {1, 4, 2, 200, 1},
		"bytes after a list":  {1, 4, 4, 1, 1, 'x', 'y'},
		"env name twice":      {1, 14, 9, 2, 1, 'A', 1, '1', 1, 'A', 1, '2'},
		"mode above 32 bits":  {1, 17, 11, 1, 1, 'n', 255, 255, 255, 255, 31, 0, 0, 0},
		"negative size":       {1, 16, 12, 0, 0, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1},
		"too long":            append([]byte{1, 2}, make([]byte, tasks.MaxSpecBytes)...),
	} {
		if got, err := DecodeTask(b); !errors.Is(err, ErrBadSpec) {
			t.Errorf("%s: DecodeTask = %+v, %v, want ErrBadSpec", name, got, err)
		}
	}
}

func TestOutcomeSurvivesEncoding(t *testing.T) {
	withCause := testOutcome
	withCause.Cause = &tasks.Cause{Code: tasks.CauseVacated}                                           // it has a frame of its own, see TestCauseComesWithItsResult
	withCause.Temp = testOutcome.Outputs                                                               // see TestTempFilesSurviveEncoding
	withCause.TempDirs = testOutcome.Outputs                                                           // see TestTempDetailsSurviveEncoding
	withCause.TrustedWorker = true                                                                     // only the master sets it
	withCause.TempUsed = "v"                                                                           // likewise
	withCause.Reused = true                                                                            // likewise
	withCause.Cost = &tasks.Cost{Fetching: 1, Setup: 2, MemoryBytes: 3, StartsEarly: true, Running: 4} // it has a frame of its own
	everyFieldSet(t, withCause)

	for name, o := range map[string]tasks.Outcome{"every field": testOutcome, "empty": {}, "value": {Value: []byte("v"), Encoding: tasks.Msgpack}} {
		b := appendResult(nil, testKey(9), &o)
		var k Key
		got := withCause // as after an earlier frame
		got.TrustedWorker = false
		got.Reused = false
		got.Cost = nil
		got.TempUsed = ""
		got.Fault = o.Fault // it has a frame of its own, see TestFaultComesWithItsResult
		if !decodeResult(b[headerBytes:], &k, &got) || k != testKey(9) || !reflect.DeepEqual(got, o) {
			t.Errorf("%s: came back as %v\n%+v, want\n%+v", name, k, got, o)
		}
		for n := range b[headerBytes:] {
			if decodeResult(b[headerBytes:headerBytes+n], &k, &got) {
				t.Errorf("%s: %d of %d bytes are accepted", name, n, len(b)-headerBytes)
			}
		}
	}
}

func TestTempFilesSurviveEncoding(t *testing.T) {
	want := tasks.Outcome{Temp: testOutcome.Outputs}

	var got tasks.Outcome
	if ok := DecodeOutcome(AppendOutcome(nil, &want), &got); !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("DecodeOutcome = %v, %+v, want %+v", ok, got, want)
	}
}

// Old workers send no faults. A result without a fault must not get that of another result.
func TestFaultComesWithItsResult(t *testing.T) {
	rec := &recorder{}
	l := unconnectedLink(t, rec)
	send := func(n byte, f tasks.Fault) {
		t.Helper()
		r, err := NewResult(testKey(n), &tasks.Outcome{Code: tasks.Internal, Fault: f})
		if err != nil {
			t.Fatal(err)
		}
		if n, err := l.handleAll(r.frame); err != nil || n != len(r.frame) {
			t.Fatalf("handleAll = %d, %v, want %d", n, err, len(r.frame))
		}
		if l.outcome.Fault != f {
			t.Errorf("a result with the fault %v came with %v", f, l.outcome.Fault)
		}
	}
	send(1, tasks.FaultStart)
	send(2, tasks.FaultUnknown)
	l.handleAll(appendKeyed(nil, typeFault, testKey(3), byte(tasks.FaultStart)))
	send(4, tasks.FaultUnknown)
}

// goldenFrames has a frame of every type.
func goldenFrames() (names []string, frames [][]byte) {
	k, ks := testOffer.Key, []Key{testKey(1), testKey(2)}
	for _, f := range []struct {
		name string
		b    []byte
	}{
		{"hello", appendHello(nil, &hello{Hello: Hello{"cluster", "node", "boot", "name"}, min: 1, max: 2, serial: 3})},
		{"close", appendClose(nil, ErrOtherCluster)},
		{"ping", appendPing(nil, &ping{stamp: 1, echo: 2, echoAge: 3, answerNow: true, load: Load{Slots: 4, Busy: 5, Queued: 6, Draining: true}})},
		{"call", append([]byte{0, 0, 0, 16, byte(typeCall), 1, 19: 0}, 16)},
		{"offer", appendOffer(nil, &testOffer)},
		{"grant", appendKeyed(nil, typeGrant, k)},
		{"window", appendKeyed(nil, typeWindow, k, 0, 1, 0, 0)},
		{"ack", appendList(nil, typeAck, []Key{k, testKey(2)}, appendKey)},
		{"recall", appendList(nil, typeRecall, ks, appendKey)},
		{"cancel", appendKeyed(nil, typeCancel, k, byte(tasks.StopInterrupt))},
		{"reattach", appendList(nil, typeReattach, []Held{{ks[0], 1 << 20, 1 << 19}, {Key: ks[1]}}, appendHeld)},
		{"accept", appendKeyed(nil, typeAccept, k, 1)},
		{"reject", appendKeyed(nil, typeReject, k, append([]byte{byte(tasks.Draining)}, "draining"...)...)},
		{"started", appendKeyed(nil, typeStarted, k)},
		{"output", appendOutput(nil, k, Stderr, []byte("output"))},
		{"result", appendResult(nil, k, &testOutcome)},
		{"given back", appendList(nil, typeGivenBack, ks, appendKey)},
		{"state", appendList(nil, typeState, []AttemptState{{ks[0], Running, 1 << 40}, {ks[1], Finished, 0}}, appendState)},
		{"fault", appendKeyed(nil, typeFault, k, byte(tasks.FaultStart))},
		{"cause", appendCause(nil, k, &tasks.Cause{Code: tasks.CauseNoProgram, Program: "x", Image: "a:1", SetupWarning: "w"})},
		{"preparing", appendPreparing(nil, k, Preparation{Step: "sets up", Age: 40 * time.Second})},
		{"setup log", appendSetupLog(nil, k, tasks.SetupLog{ID: 7, State: tasks.SetupStateDone, Offset: 9, Output: []byte("ok")})},
		{"phase", appendPhase(nil, k, testProspect)},
		{"widen", appendKeyed(nil, typeWiden, k, 0, 8, 0, 0)},
		{"move", appendMove(nil, k)},
		{"checkpoint", appendKeyed(nil, typeCheckpoint, k, appendCheckpointCopy(nil, testCopy)...)},
		{"saved", appendKeyed(nil, typeCheckpointAnswer, k, append([]byte{byte(CheckpointKept)}, testCopy.Blob...)...)},
		{"not saved", appendKeyed(nil, typeCheckpointProblem, k, []byte("no room")...)},
		{"spec", AppendTask(nil, earlierTask())}, // version 1 has the same bytes
		{"spec with newer fields", AppendTask(nil, withoutOutputsAlways(testTask))},
	} {
		names, frames = append(names, f.name), append(frames, f.b)
	}
	return names, frames
}

func TestGoldenFrames(t *testing.T) {
	const file = "testdata/frames.golden"
	names, frames := goldenFrames()
	if *update {
		var out bytes.Buffer
		for i := range names {
			fmt.Fprintf(&out, "%s: %x\n", names[i], frames[i])
		}
		if err := os.WriteFile(file, out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	golden := map[string]string{}
	for s := bufio.NewScanner(bytes.NewReader(b)); s.Scan(); {
		name, text, _ := strings.Cut(s.Text(), ": ")
		golden[name] = text
	}
	for i, name := range names {
		if got := hex.EncodeToString(frames[i]); got != golden[name] {
			t.Errorf("%s is\n%s, want\n%s", name, got, golden[name])
		}
	}
	if len(golden) != len(names) {
		t.Errorf("%s has %d entries, want %d", file, len(golden), len(names))
	}
}

func TestMalformedBodiesAreErrors(t *testing.T) {
	names, frames := goldenFrames()
	rec := &recorder{}
	for i, f := range frames[:len(frames)-2] {
		l := unconnectedLink(t, rec)
		b := f[headerBytes:]
		err := l.handle(frameType(f[4]), b)
		switch names[i] {
		case "hello": // not after the handshake
			if !errors.Is(err, ErrMalformed) {
				t.Errorf("a second hello: %v, want ErrMalformed", err)
			}
			continue
		case "close":
			if !errors.Is(err, ErrOtherCluster) {
				t.Errorf("close: %v, want ErrOtherCluster", err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", names[i], err)
		}
		if rec.take() == nil && !slices.Contains([]string{"ping", "call", "phase", "fault", "cause"}, names[i]) {
			t.Errorf("%s reached no handler", names[i])
		}
		// Cut in the middle of a key, where every type must notice.
		if err := l.handle(frameType(f[4]), b[:15]); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s cut to 15 bytes: %v, want ErrMalformed", names[i], err)
		}
		if err := l.handle(frameType(f[4]), nil); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s without a body: %v, want ErrMalformed", names[i], err)
		}
		switch names[i] {
		case "offer", "reject", "phase", "preparing", "setup log", "output", "not saved", "cause":
			continue // these accept any bytes at the end
		}
		if err := l.handle(frameType(f[4]), append(bytes.Clone(b), 1)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s with a byte too many: %v, want ErrMalformed", names[i], err)
		}
	}
	for name, f := range map[string][]byte{
		"negative timeout":        appendPatched(appendOffer(nil, &testOffer), headerBytes+47, 0x80),
		"unknown flags":           appendPatched(appendOffer(nil, &testOffer), headerBytes+46, 4),
		"stream 3":                appendPatched(appendOutput(nil, testKey(1), Stdout, nil), headerBytes+20, 3),
		"list ended by another":   append(appendPatched(appendList(nil, typeRecall, nil, appendKey), headerBytes, 1), appendKeyed(nil, typeGrant, testKey(1))...),
		"reject with a long text": rejectWithText(MaxTextBytes + 1),
	} {
		if _, err := unconnectedLink(t, rec).handleAll(f); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v, want ErrMalformed", name, err)
		}
	}
}

func appendPatched(b []byte, at int, v byte) []byte {
	b[at] = v
	return b
}

func rejectWithText(n int) []byte {
	b, at := begin(nil, typeReject)
	b = append(appendKey(b, testKey(1)), 1)
	return end(append(b, make([]byte, n)...), at)
}

// unconnectedLink returns a link without a connection. Tests pass frames to it directly.
func unconnectedLink(tb testing.TB, rec *recorder) *Link {
	tb.Helper()
	h, err := NewHub(Config{Self: Hello{"c", "n", "1", ""}, Worker: rec, Master: rec, Events: rec})
	if err != nil {
		tb.Fatal(err)
	}
	return newLink(h, nil, testHello("p"), true)
}

func FuzzDecodeTask(f *testing.F) {
	f.Add(AppendTask(nil, &testTask))
	f.Add(AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"a"}, Setup: testTask.Setup, Image: testTask.Image}))
	f.Add([]byte{1, fieldImage, 5, 0, 0, 0xff, 0xff, 0x3f}) // a million variants
	f.Add(AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: "f", Added: tasks.Added{Packed: []byte{1}}}))
	f.Add([]byte{1, 14, 9, 2, 1, 'A', 1, '1', 1, 'A', 1, '2'})
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		task, err := DecodeTask(b)
		if err != nil {
			if !errors.Is(err, ErrBadSpec) || err.Error() != phrase.Clean(err.Error()) {
				t.Errorf("error %q, want one line that is ErrBadSpec", err)
			}
			return
		}
		if err := task.Validate(); err != nil && (!errors.Is(err, tasks.ErrBadTask) || err.Error() != phrase.Clean(err.Error())) {
			t.Errorf("Validate = %q, want one line that is ErrBadTask", err)
		}
		again, err := DecodeTask(AppendTask(nil, &task))
		if err != nil {
			t.Fatalf("the decoded task cannot be encoded and decoded again: %v", err)
		}
		if a, b := AppendTask(nil, &task), AppendTask(nil, &again); !bytes.Equal(a, b) {
			t.Errorf("encodes as\n%x, then as\n%x", a, b)
		}
	})
}

// FuzzFrames passes bytes to a link at once and in pieces. The same handlers must be called.
func FuzzFrames(f *testing.F) {
	_, frames := goldenFrames()
	f.Add(bytes.Join(frames[2:len(frames)-1], nil), uint8(7))
	f.Add(appendPatched(appendList(nil, typeState, nil, appendKey), headerBytes, 1), uint8(1))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 16}, uint8(0))
	f.Fuzz(func(t *testing.T, b []byte, piece uint8) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		whole, pieces := &recorder{}, &recorder{}
		_, err := unconnectedLink(t, whole).handleAll(b)
		l := unconnectedLink(t, pieces)
		var perr error
		for w, end := 0, 0; perr == nil && end < len(b); {
			end = min(end+int(piece)+1, len(b))
			var n int
			n, perr = l.handleAll(b[w:end])
			w += n
		}
		if fmt.Sprint(err) != fmt.Sprint(perr) {
			t.Errorf("at once: %v, in pieces: %v", err, perr)
		}
		if a, b := whole.take(), pieces.take(); !reflect.DeepEqual(a, b) {
			t.Errorf("at once: %q, in pieces: %q", a, b)
		}
	})
}

func FuzzHello(f *testing.F) {
	f.Add(appendHello(nil, testHello("n")))
	f.Add(appendClose(nil, ErrCollision))
	f.Add([]byte("HTTP/1.1 400 Bad Request\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		h, err := readHello(bytes.NewReader(b))
		if err != nil {
			if s := err.Error(); s != phrase.Clean(s) {
				t.Errorf("the error has control characters: %q", s)
			}
			return
		}
		again, err := readHello(bytes.NewReader(appendHello(nil, h)))
		if err != nil || *again != *h {
			t.Errorf("%+v came back as %+v, %v", h, again, err)
		}
	})
}

func BenchmarkCodec(b *testing.B) {
	function := tasks.Task{Kind: tasks.Function, Name: "scagent.noop", Added: tasks.Added{Packed: []byte{0xc0}}}
	command := tasks.Task{Kind: tasks.Command, Argv: []string{"echo", "hello", "world"}, Env: map[string]string{"A": "1"}}
	for name, t := range map[string]*tasks.Task{"function": &function, "command": &command} {
		spec := AppendTask(nil, t)
		b.Run("AppendTask/kind="+name, func(b *testing.B) {
			b.ReportAllocs()
			var buf []byte
			for b.Loop() {
				buf = AppendTask(buf[:0], t)
			}
		})
		b.Run("DecodeTask/kind="+name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := DecodeTask(spec); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	o := Offer{Spec: AppendTask(nil, &function)}
	b.Run("offer", func(b *testing.B) {
		b.ReportAllocs()
		var buf []byte
		var got Offer
		for b.Loop() {
			buf = appendOffer(buf[:0], &o)
			decodeOffer(buf[headerBytes:], &got)
		}
	})
	out := tasks.Outcome{Value: []byte{0xc0}, Encoding: tasks.Msgpack, Started: time.Now(), Finished: time.Now()}
	b.Run("result", func(b *testing.B) {
		b.ReportAllocs()
		var buf []byte
		var got tasks.Outcome
		var k Key
		for b.Loop() {
			buf = appendResult(buf[:0], k, &out)
			decodeResult(buf[headerBytes:], &k, &got)
		}
	})
}

func TestStreamHasName(t *testing.T) {
	if got := fmt.Sprint(Stdout, Stderr, Stream(9)); got != "stdout stderr unknown" {
		t.Errorf("the streams print as %q", got)
	}
}
