package wake

import "context"

// Wait blocks until c has a value or is closed, and discards the value. It returns false if ctx ends first.
func Wait[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Put sends v to a channel. It returns false if ctx ends first.
func Put[T any](ctx context.Context, c chan<- T, v T) bool {
	select {
	case c <- v:
		return true
	case <-ctx.Done():
		return false
	}
}

// TryPut sends v to a channel. It returns false if that would block.
func TryPut[T any](c chan<- T, v T) bool {
	select {
	case c <- v:
		return true
	default:
		return false
	}
}
