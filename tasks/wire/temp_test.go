package wire

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"reflect"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestTempDetailsSurviveEncoding(t *testing.T) {
	want := tasks.Outcome{
		Temp:     []tasks.OutputFile{{Name: "d/f", ModTime: time.Unix(1, 2)}},
		TempDirs: []tasks.OutputFile{{Name: "d", Mode: uint32(fs.ModeDir | 0o750), ModTime: time.Unix(3, 4)}},
	}
	b := AppendTempDetails(nil, &want)

	got := tasks.Outcome{Temp: []tasks.OutputFile{{Name: "d/f"}}}
	if ok := DecodeTempDetails(b, &got); !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("DecodeTempDetails = %v, %+v, want %+v", ok, got, want)
	}

	for n := 1; n < len(b); n++ {
		if ok := DecodeTempDetails(b[:n], &got); ok {
			t.Errorf("%d of %d bytes are accepted", n, len(b))
		}
	}
}

func TestLongListOfInputsFitsIntoOffer(t *testing.T) {
	want := tasks.Task{Kind: tasks.Command, Shell: "ls", Added: tasks.Added{Owner: "a@b"}}
	for i := range tasks.MaxInputs {
		name := fmt.Sprint("frames/of/the/first/scene/", i)
		content := tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256([]byte(name))), Size: int64(i), Holder: "n2"}
		want.Inputs = append(want.Inputs, tasks.Input{Name: name, ModTime: time.Unix(1, int64(i)*987654), Content: content})
	}
	want.Setup = &tasks.Setup{Line: "make", Apart: true, Inputs: want.Inputs[:2]}

	if got, err := DecodeTask(AppendOffered(nil, &want)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("DecodeTask returns another task, with %d inputs; error: %v", len(got.Inputs), err)
	}
}
