package wire

import (
	"encoding/binary"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// VacatedText is the text of a tasks.FaultStopped outcome when the worker was taken out of use but
// its agent keeps running.
const VacatedText = "its worker was taken out of use"

// appendResult appends the frame of a result. The fault and the cause are not part of it: NewResult puts them into
// separate frames.
func appendResult(b []byte, k Key, o *tasks.Outcome) []byte {
	b, at := begin(b, typeResult)
	b = appendKey(b, k)
	b = AppendOutcome(b, o)
	return end(b, at)
}

// AppendOutcome appends the encoding of o for links and journals, without its fault, its cause, its
// cost, TrustedWorker, Reused, TempUsed and what AppendTempDetails encodes. Times are Unix
// nanoseconds, or 0 for the zero time.
//
// # Values of functions
//
// The result of a function that failed may have a value in JSON, in which each field is optional:
//
//	{"code":"…","details":…,"retry_after_seconds":60}
//
// The packed arguments and results of functions, and the data of events from Go programs, are
// msgpack with these extensions:
//
//	type  contents
//	-1    a time, as msgpack defines it
//	1     the result of MarshalText
//	2     the result of MarshalJSON
//	3     a protobuf message
func AppendOutcome(b []byte, o *tasks.Outcome) []byte {
	b = append(b, byte(o.Code), byte(o.Encoding))
	b = appendTime(b, o.Started)
	b = appendTime(b, o.Finished)
	b = binary.AppendVarint(b, int64(o.Exit))
	b = appendNonNegative(b, int64(o.User))
	b = appendNonNegative(b, int64(o.System))
	b = appendNonNegative(b, o.MaxRSS)
	b = appendNonNegative(b, o.StdoutBytes)
	b = appendNonNegative(b, o.StderrBytes)
	b = appendBytes(b, o.Signal)
	b = appendBytes(b, o.Text)
	b = appendBytes(b, o.Value)

	b = appendCounted(b, o.Outputs, func(b []byte, f tasks.OutputFile) []byte {
		return appendFile(b, f.Name, f.Mode, &f.Content)
	})
	b = appendCounted(b, o.Steps, func(b []byte, s tasks.Step) []byte {
		b = appendBytes(b, s.Stage)
		b = appendBytes(b, s.Command)
		b = binary.AppendVarint(b, int64(s.Exit))
		return appendBytes(b, s.Signal)
	})
	return appendTemp(b, o.Temp)
}

// decodeResult sets k and o, and reports whether b is valid. The byte slices of o then alias b.
func decodeResult(b []byte, k *Key, o *tasks.Outcome) bool {
	d := decoder{b: b}
	*k = d.key()
	return DecodeOutcome(d.b, o)
}

// DecodeOutcome decodes the output of AppendOutcome into o, and reports whether b is valid. The
// byte slices of o then alias b.
//
// It leaves o.Fault unchanged. It derives o.Cause from the text, which is all that old records
// have. If a cause was sent or stored separately, the caller should overwrite o.Cause with it.
func DecodeOutcome(b []byte, o *tasks.Outcome) bool {
	d := &decoder{b: b}
	o.Code = tasks.Code(d.u8())
	o.Encoding = tasks.Encoding(d.u8())
	o.Started = d.time()
	o.Finished = d.time()
	o.Exit = int(d.signed())
	o.User = time.Duration(d.nonNegative())
	o.System = time.Duration(d.nonNegative())
	o.MaxRSS = d.nonNegative()
	o.StdoutBytes = d.nonNegative()
	o.StderrBytes = d.nonNegative()
	o.Signal = d.text()
	o.Text = d.text()
	o.Cause = oldtext.Cause(o.Code, o.Text)
	o.Value = d.bytes()

	o.Outputs = list(d, minFileBytes, func() tasks.OutputFile {
		return tasks.OutputFile{Name: d.text(), Mode: d.mode(), Content: d.content()}
	})
	o.Steps = list(d, minStepBytes, func() tasks.Step {
		return tasks.Step{Stage: d.text(), Command: d.text(), Exit: int(d.signed()), Signal: d.text()}
	})
	o.Temp = d.temp()
	o.TempDirs = nil
	return d.done()
}

func appendTime(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return binary.BigEndian.AppendUint64(b, 0)
	}
	return binary.BigEndian.AppendUint64(b, uint64(t.UnixNano()))
}

func (d *decoder) time() time.Time {
	v := int64(d.u64())
	if v == 0 {
		return time.Time{}
	}
	return time.Unix(0, v)
}
