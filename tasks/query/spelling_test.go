package query

import "testing"

func TestNumberOrBooleanEqualsItsSpelling(t *testing.T) {
	n := &Node{Known: true, Data: Decode([]byte(`{"rack": 4, "ssd": true, "python": 3.10, "cuda": [12.0], "row": "7", "none": null}`))}

	for source, want := range map[string]Truth{
		`data.rack == "4"`:             True,
		`data.rack != "4"`:             False,
		`"4" == data.rack`:             True,
		`data.rack == "04"`:            False,
		`data.rack in ["4", "4b"]`:     True,
		`data.rack not in ["4"]`:       False,
		`data.ssd != "true"`:           False,
		`data.ssd == "1"`:              False,
		`data.python == "3.10"`:        True,
		`data.python == "3.1"`:         False,
		`data.python == 3.1`:           True,
		`(data.python ?? 0) == "3.10"`: True,
		`"12.0" in data.cuda`:          True,
		`any(data.cuda, # == "12.0")`:  True,
		`data.row == 7`:                False,
		`data.none == "null"`:          False,
		`data.absent != "4"`:           Unknown,
	} {
		q, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		if got := q.Match(n); got != (want == True) {
			t.Errorf("Match of %s = %v, want %v", source, got, want)
		}
	}
}
