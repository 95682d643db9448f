//go:build integration && linux

package main

import "testing"

func TestOutputHasEveryLineAndRepeatsOnlyWithNotice(t *testing.T) {
	for _, c := range []struct {
		output             string
		mayRepeat, isRight bool
	}{
		{output: "a\nb\nc\n", isRight: true},
		{output: "a\nb\nb\nc\n", mayRepeat: true, isRight: true},
		{output: "a\nb\nb\nc\n"},
		{output: "b\nc\n", mayRepeat: true},
		{output: "a\nb\na\nc\n", mayRepeat: true},
		{output: "a\nb\n", mayRepeat: true},
		{output: "a\nbb\nc\n", mayRepeat: true},
	} {
		if err := checkOutput(c.output, []string{"a\n", "b\n", "c\n"}, c.mayRepeat); (err == nil) != c.isRight {
			t.Errorf("%#v: checkOutput = %v", c, err)
		}
	}
}
