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

func TestEventsShowTheDataAsItWasSent(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-bind", c.join, "-http", c.http)
	p := c.open()
	p.click("nav a", "Events")
	p.sees("#node", "m")

	c.run("event", "t", `{"ts":1799505123.123456789,"v":1.10,"b":1,"2":3,"in":{"z":[1e3,-0,1E400],"1":"\"7\":1.0"}}`)
	p.click(".events .row", `ts=1799505123.123456789  v=1.10  b=1  2=3  in={"z":[1e3,-0,1E400],"1":"\"7\":1.0"}`)
	p.sees("dialog pre", "\"v\": 1.10,\n  \"b\": 1,\n  \"2\": 3,")
	p.press("\x1b")

	c.run("event", "price", "2.50")
	p.sees(".events .text", "2.50")
}
