// Package render formats tables, times and optional parts of messages for a terminal.
package render
