package server

// Route is a method of a path.
type Route struct{ Method, Pattern string }

// Routes returns all routes of NewHandler.
func Routes() []Route {
	var rs []Route
	for _, r := range (&handler{}).routes() {
		rs = append(rs, Route{r.method, r.pattern})
	}
	return rs
}

// MaxConns limits the connections of ListenTCP.
const MaxConns = maxConns
