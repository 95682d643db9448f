package query

import (
	"strings"
	"testing"
)

func TestVersionsCompareByComponent(t *testing.T) {
	node := &Node{Known: true, Data: Decode([]byte(`{"number": 3.10, "text": "v1.20.3-rc1", "whole": 9, "word": "rolling"}`))}

	for source, want := range map[string]bool{
		`version(data.number) >= version("3.9")`:                   true,
		`version(data.number) == version("3.1")`:                   false,
		`version(data.text) > version("1.9.9")`:                    true,
		`version(data.text) < version("1.20.3.1")`:                 true,
		`version(data.whole) == version("09.0")`:                   true,
		`version(data.whole) in [version(8), version(9)]`:          true,
		`version(data.missing ?? "0") < version("1")`:              true,
		`version("1.0.1") < version("1.100000000000000000000000")`: true,
		`version(data.word) >= version("0")`:                       false,
		`not (version(data.word) >= version("0"))`:                 false,
		`version(data.missing) != version("1")`:                    false,
	} {
		q, err := Compile(source)
		if err != nil {
			t.Errorf("%s: %v", source, err)
		} else if got := q.Match(node); got != want {
			t.Errorf("%s = %t, want %t: %s", source, got, want, q.Why(node))
		}
	}
}

func TestErrorsShowTheFormThatWorks(t *testing.T) {
	for source, want := range map[string]string{
		`version(data.v) >= "3.9"`:          "can only be compared with a version",
		`version(data.v) >= data.w`:         "can only be compared with a version",
		`version(data.v) >= version(3.10)`:  `version("3.10")`,
		`version(data.v) >= version("new")`: "is not a version",
		`data.instance-type == "large"`:     `data["instance-type"]`,
		`data.a.b-c-d == 1`:                 `data.a["b-c-d"]`,
	} {
		if _, err := Compile(source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", source, err, want)
		}
	}

	if _, err := Compile("facts.cpus-slots > 0"); err != nil {
		t.Errorf("a subtraction is rejected: %v", err)
	}
}
