// Package logs connects package slog, which all of scagent uses for logging, to the destination of
// the log.
//
// A message consists of a package name, a colon and the event. Details go in fields:
//
//	logger.Info("membership: joined", logs.Quoted("seed", seed), "members", 3)
//
// One handler turns each record into an [Entry], and passes it to a [Sink]. The sink for a
// log.Logger writes lines that package logutils can filter by level:
//
//	[INFO] membership: joined: seed="10.0.0.1" members=3
//
// Configuration types such as agent.Config take a *log.Logger, and [From] returns the slog.Logger for
// it. To pass a different sink through such a configuration, wrap it with [New]. The sink then
// receives structured entries rather than formatted lines.
//
// The package imports no other package of this module, so every package may import it.
package logs
