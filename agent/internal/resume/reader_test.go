package resume

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

var errBreak = errors.New("break")

// openBreaking opens a content whose answers break together with their third byte.
func openBreaking(offset int64) (io.ReadCloser, error) {
	rest := "abcdefgh"[offset:]
	if len(rest) < 3 {
		return io.NopCloser(strings.NewReader(rest)), nil
	}

	broken := io.MultiReader(strings.NewReader(rest[:3]), iotest.ErrReader(errBreak))
	return io.NopCloser(iotest.DataErrReader(broken)), nil
}

func TestBackOffDecidesAboutBreak(t *testing.T) {
	errGaveUp := errors.New("gave up")
	tests := map[string]struct {
		backOff func(error) error
		want    string
		wantErr error
	}{
		"retry":   {func(error) error { return nil }, "abcdefgh", nil},
		"give up": {func(error) error { return errGaveUp }, "abc", errGaveUp},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			body, _ := openBreaking(0)
			r := &Reader{Body: body, Open: openBreaking, BackOff: test.backOff, Progress: func() {}}

			got, err := io.ReadAll(r)
			if string(got) != test.want || err != test.wantErr {
				t.Errorf("ReadAll = %q, %v; want %q, %v", got, err, test.want, test.wantErr)
			}
		})
	}
}
