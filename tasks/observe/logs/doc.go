// Package logs connects package slog, by which all packages log, with the destination of the log.
// It is no part of the stable API.
//
// A message is the name of a package, a colon, and the event. Facts are fields:
//
//	logger.Info("membership: joined", logs.Quoted("seed", seed), "members", 3)
//
// One handler turns each record into an [Entry], and passes it to a [Sink]. The sink for a
// log.Logger writes a line that a filter of package logutils can select by its level:
//
//	[INFO] membership: joined: seed="10.0.0.1" members=3
//
// The exported configurations hold a *log.Logger, and [From] returns the slog.Logger for it.
// [New] returns a *log.Logger that carries another sink through such a configuration, so that the
// sink receives fields and no lines.
//
// The package imports no other package of this module, so every package may import it.
package logs
