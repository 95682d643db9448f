package page

import "testing"

func TestEventsKeepTheirDigitsAndMatchPatterns(t *testing.T) {
	c := startCluster(t)
	p := c.open()
	p.click("nav a", "Events")
	p.sees(".events .row", "w1")
	c.run("event", "order.paid.late", `{"id":1234567890123456789,"ids":[-9007199254740993,0.5],"text":"a\":12345678901234567890"}`)
	p.click(".events .row", `id=1234567890123456789  ids=[-9007199254740993,0.5]  text=a":12345678901234567890`)
	p.sees("dialog pre", `"id": 1234567890123456789,`)
	p.press("\x1b")

	p.write("#event-filter", "*.x")
	p.sees("#events .note", "No event matches")
	p.press("\b\b*")
	p.sees(".events .row", "order.paid.late")
}
