package client

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
)

// eventBufferBytes is enough for most events. Large raw output bypasses the buffer.
const eventBufferBytes = 48 << 10

// eventReader reads the events of a stream, one from each line.
type eventReader struct {
	from *bufio.Reader
}

func newEventReader(r io.Reader) eventReader {
	return eventReader{from: bufio.NewReaderSize(r, eventBufferBytes)}
}

// read decodes the next event into e. It returns io.EOF after the last one.
func (r eventReader) read(e *api.StreamEvent) error {
	for {
		line, err := r.readLine()
		switch {
		case len(line) > 0 && line[0] == api.RawMark:
			return cmp.Or(unexpected(err), r.readRaw(line[1:], e))
		case err == io.EOF: // a Decoder returns io.EOF for no data, but another error for a partial event
			return json.NewDecoder(bytes.NewReader(line)).Decode(e)
		case err != nil:
			return err
		case len(bytes.TrimSpace(line)) > 0:
			return decodeEvent(line, e)
		}
	}
}

// readRaw reads output that was sent as raw bytes, followed by the line with its event. count is
// the number of bytes, in decimal.
func (r eventReader) readRaw(count []byte, e *api.StreamEvent) error {
	const maxBytes = 64 << 20

	n, err := strconv.ParseUint(string(bytes.TrimSpace(count)), 10, 32)
	if err != nil || n > maxBytes {
		return fmt.Errorf("the length of an output is %.20q", count)
	}

	output := make([]byte, n)
	if _, err := io.ReadFull(r.from, output); err != nil {
		return unexpected(err)
	}
	line, err := r.readLine()
	if err != nil {
		return unexpected(err)
	}

	e.DataBase64 = output
	return json.Unmarshal(line, e)
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// readLine returns a line of any length, which is valid until the next call.
func (r eventReader) readLine() ([]byte, error) {
	line, err := r.from.ReadSlice('\n')
	if err != bufio.ErrBufferFull {
		return line, err
	}

	line = bytes.Clone(line)
	rest, err := r.from.ReadBytes('\n')
	return append(line, rest...), err
}

// decodeEvent decodes a line of JSON into e. It decodes a task's output itself, because the three
// passes that package json makes over a string take ten times as long as decoding the base64.
func decodeEvent(line []byte, e *api.StreamEvent) error {
	rest, output := cutOutput(line)
	e.DataBase64 = output
	return json.Unmarshal(rest, e)
}

// cutOutput removes the field data_base64 from the JSON of an event, and returns the remaining JSON
// and the field's decoded value. If the field is missing, or isn't formatted as agents write it,
// rest is the whole line.
func cutOutput(line []byte) (rest, output []byte) {
	// These bytes cannot be inside a string, where quotes are escaped.
	before, value, found := bytes.Cut(line, []byte(`,"data_base64":"`))
	mayBeNested := bytes.LastIndexByte(before, '{') != 0
	if !found || mayBeNested {
		return line, nil
	}

	value, after, found := bytes.Cut(value, []byte(`"`))
	if !found || len(value) == 0 {
		return line, nil
	}

	output, err := base64.StdEncoding.AppendDecode(nil, value)
	if err != nil { // the string may have escapes
		return line, nil
	}
	return slices.Concat(before, after), output
}
