package client

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzEventReader compares the reader with package json, for each event that package json accepts.
func FuzzEventReader(f *testing.F) {
	f.Add([]byte(`{"type":"output","data_base64":"aGk=","stream":"stdout"}`))
	f.Add([]byte(`{"x":{"y":1,"data_base64":"aGk="}}`))
	f.Add([]byte(`{"x":",\"data_base64\":\"","data_base64":"\/\/8="}`))
	f.Add([]byte(`{"x":1,"data_base64":""}`))

	f.Fuzz(func(t *testing.T, line []byte) {
		bounds.Input(t, line)
		defer bounds.Check(t)()

		var got, want api.StreamEvent
		line, _, _ = bytes.Cut(line, []byte("\n"))
		r := eventReader{from: bufio.NewReaderSize(strings.NewReader(string(line)+"\n"), 16)}
		err := r.read(&got)

		mayRepeatField := bytes.Count(bytes.ToUpper(line), []byte(`"DATA_BASE64"`)) > 1 // JSON gives that no meaning
		if json.Unmarshal(line, &want) != nil || mayRepeatField {
			return
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("read(%q) = %+v, %v; want %+v", line, got, err, want)
		}
		if err := r.read(&got); err != io.EOF {
			t.Errorf("read after the last event = %v, want EOF", err)
		}
	})
}
