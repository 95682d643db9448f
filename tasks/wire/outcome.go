package wire

import (
	"encoding/binary"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// VacatedText is the text of an outcome with tasks.FaultStopped whose worker keeps running, but was taken out of use.
const VacatedText = "its worker was taken out of use"

// appendResult appends the frame of a result. The fault and the cause are not part of it: NewResult puts them into
// separate frames, because older masters skip unknown frames but reject a result with more fields.
func appendResult(b []byte, k Key, o *tasks.Outcome) []byte {
	b, at := begin(b, typeResult)
	b = appendKey(b, k)
	b = AppendOutcome(b, o)
	return end(b, at)
}

// AppendOutcome appends the encoding of o for links and journals, without its fault and its cause. Times
// are Unix nanoseconds, 0 for the zero time.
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

// DecodeOutcome decodes what AppendOutcome has encoded, and reports whether b is valid. The
// byte slices of o then alias b. It does not change the fault. The cause is that of an older version, which has
// only the text; the caller replaces it with one that was sent or stored.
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
