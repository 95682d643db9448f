package packet

// Window detects duplicates by remembering which of a sender's most recent sequence numbers have
// arrived. It is a ring of bits, as in RFC 6479. It can't tell whether a number that is older than
// the window has been seen.
type Window struct {
	highest uint64
	bits    []uint64 // number n has bit n%64 of word n/64%len(bits)
}

// NewWindow returns a Window that remembers at least 64*(words-1) numbers below the highest one.
func NewWindow(words int) Window { return Window{bits: make([]uint64, words)} }

func (w *Window) place(n uint64) (word *uint64, bit uint64) {
	return &w.bits[n/64%uint64(len(w.bits))], 1 << (n % 64)
}

// Old reports whether a number is older than the window.
func (w *Window) Old(n uint64) bool { return n/64+uint64(len(w.bits)) <= w.highest/64 }

// Seen reports whether n has already arrived, or is too old to tell.
func (w *Window) Seen(n uint64) bool {
	word, bit := w.place(n)
	return n <= w.highest && (w.Old(n) || *word&bit != 0)
}

// Add records that n has arrived. n must not be older than the window.
func (w *Window) Add(n uint64) {
	// Clear the words that the window moves over.
	size := uint64(len(w.bits))
	for i := w.highest/64 + 1; i <= n/64 && i <= w.highest/64+size; i++ {
		w.bits[i%size] = 0
	}

	w.highest = max(w.highest, n)
	word, bit := w.place(n)
	*word |= bit
}
