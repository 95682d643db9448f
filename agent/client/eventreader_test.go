package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/scagent/scagent/agent/api"
)

func TestOutputBypassesJSONDecoder(t *testing.T) {
	want := bytes.Repeat([]byte{0, 0xfb, 0xff, '\n'}, 8<<10)
	line, err := json.Marshal(api.StreamEvent{Type: api.StreamOutput, Worker: "n1", Stream: "stdout", DataBase64: want})
	if err != nil {
		t.Fatal(err)
	}

	if rest, got := cutOutput(line); len(rest) > 100 || !bytes.Equal(got, want) {
		t.Errorf("cutOutput leaves %d bytes and decodes %d; want at most 100, and %d", len(rest), len(got), len(want))
	}
}

func TestEventReaderAgreesWithJSONDecoder(t *testing.T) {
	const output = `{"type":"output","data_base64":"aGk=","cut_bytes":3}` + "\n"

	for name, stream := range map[string]string{
		"two events":       output + output,
		"blank lines":      "\n" + output + " \r\n" + output + " ",
		"no last line end": strings.TrimSpace(output),
		"incomplete":       output + output[:34],
		"long line":        `{"index":1,"data_base64":"` + strings.Repeat("QUJD", eventBufferBytes) + "\"}\n" + output,
		"empty output":     `{"index":1,"data_base64":""}` + "\n",
		"escapes":          `{"index":1,"data_base64":"\/\/8="}` + "\n",
		"nested field":     `{"later":{"index":1,"data_base64":"aGk="}}` + "\n",
		"field in a text":  `{"text":",\"data_base64\":\"aGk=\""}` + "\n",
		"brace in a name":  `{"worker":"{","data_base64":"aGk="}` + "\n",
		"invalid base64":   `{"index":1,"data_base64":"a"}` + "\n",
		"unclosed string":  `{"index":1,"data_base64":"aGk=` + "\n",
		"not JSON":         "<html>\n",
	} {
		t.Run(name, func(t *testing.T) {
			reader := newEventReader(strings.NewReader(stream))
			decoder := json.NewDecoder(strings.NewReader(stream))

			for {
				var got, want api.StreamEvent
				err := reader.read(&got)
				wantErr := decoder.Decode(&want)

				if wantErr != nil {
					if err == nil || err.Error() != wantErr.Error() {
						t.Errorf("read = %v, want %v", err, wantErr)
					}
					return
				}
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Fatalf("read = %+v, %v; want %+v", got, err, want)
				}
			}
		})
	}
}

func TestEventReaderReturnsErrorOfConnection(t *testing.T) {
	broken := io.MultiReader(strings.NewReader(`{"type":`), iotest.ErrReader(io.ErrClosedPipe))

	if err := newEventReader(broken).read(new(api.StreamEvent)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("read = %v, want %v", err, io.ErrClosedPipe)
	}
}
