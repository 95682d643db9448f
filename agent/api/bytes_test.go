package api

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks"
)

func TestTaskKeepsInvalidUTF8(t *testing.T) {
	const odd = "M\xfcller\n\"\\\x01"
	for _, want := range []tasks.Task{
		{Kind: tasks.Command, Argv: []string{"cat", odd}, Env: map[string]string{"A": odd, "B": "ü"}, Dir: "/" + odd, Outputs: []string{"*", odd},
			Inputs: []tasks.Input{{Name: "M\xfcller", Content: tasks.Content{Inline: []byte{}}}}},
		{Kind: tasks.Command, Shell: odd},
		{Kind: tasks.File, Name: odd, Args: []json.RawMessage{tasks.JSONWord("ü"), tasks.JSONWord(odd)}, Content: &tasks.Content{Inline: []byte("x")}},
		{Kind: tasks.Git, URL: "u/r", Argv: []string{"x"}, Pre: [][]string{{"a"}, {"b", odd}}, Post: [][]string{{odd}}},
	} {
		b, err := json.Marshal(SubmitRequest{Task: TaskSpec(want)})
		if err != nil || !utf8.Valid(b) {
			t.Fatalf("%+v is sent as %q, %v", want, b, err)
		}
		r, err := ParseRequest(b)
		if err != nil || !reflect.DeepEqual(*r.Task.Task(), want) {
			t.Errorf("%s arrives as\n%+v, %v, want\n%+v", b, *r.Task.Task(), err, want)
		}
	}
	_, err := ParseRequest([]byte(`{"task":{"kind":"command","argv":["a"],"argv_base64":["YQ=="]}}`))
	if err == nil || !strings.Contains(err.Error(), "task.argv and task.argv_base64 can't be used together") {
		t.Errorf("both twins: %v", err)
	}
}
