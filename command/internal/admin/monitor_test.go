package admin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
)

func TestMonitorPrintsBusEvents(t *testing.T) {
	at := api.Time{Time: time.Date(2026, 3, 4, 5, 6, 7, 8e6, time.UTC)}
	data, err := message.Pack(json.RawMessage(`{"text": "<hi>", "to": ["all"]}`))
	if err != nil {
		t.Fatal(err)
	}
	big, err := message.Pack(strings.Repeat("b", 2*maxEventData))
	if err != nil {
		t.Fatal(err)
	}
	for want, e := range map[string]api.Event{
		`chat.hi from n1 {"text":"<hi>","to":["all"]}`:              {Event: "chat.hi", From: "n1", FromID: "abc", Lamport: 7, Data: &data},
		`chat.bye from n\x1b1`:                                      {Event: "chat.bye", From: "n\x1b1"},
		`big from n1 "` + strings.Repeat("b", maxEventData-1) + "…": {Event: "big", From: "n1", Data: &big},
		`load from n1 (wants a reply)`:                              {Event: "load", From: "n1", Request: true},
		`missed 17 events`:                                          {Event: "missed", Missed: 17},
		`missed 1 event`:                                            {Event: "missed", Missed: 1},
		`missed events`:                                             {Event: "missed"},
		`missed 2 events from n1`:                                   {Event: "missed", Missed: 2, From: "n1"},
	} {
		e.Time = at
		if got := formatEvent(&e); got != "05:06:07.008 "+want {
			t.Errorf("%+v is printed as %q, want %q", e, got, "05:06:07.008 "+want)
		}
	}
}
