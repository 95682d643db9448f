package worker

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/scagent/scagent/tasks/wire"
)

// A block of a spool has at most wire.Window bytes of output. Integers are big-endian.
//
//	offset  size  field
//	0       4     the number of bytes of output
//	4       4     n, the length of the body
//	8       4     CRC-32 of the body
//	12      n     body, compressed by S2; for each piece: stream u8, length u16, bytes
const (
	blockHeaderBytes = 12
	pieceHeaderBytes = 3
	maxBodyBytes     = (pieceHeaderBytes + 1) * wire.Window // before compression, if each piece has one byte
)

var errSpoolDamaged = errors.New("the spool is damaged")

// encodeBlock returns the block for consecutive pieces without gaps.
func encodeBlock(pieces []piece) []byte {
	plain := appendPieces(make([]byte, 0, plainBytesOf(pieces)), pieces)

	block := make([]byte, blockHeaderBytes+s2.MaxEncodedLen(len(plain)))
	//lint:ignore SA1019 S2 is the stored format
	return withHeader(block[:blockHeaderBytes+len(s2.Encode(block[blockHeaderBytes:], plain))], pieces)
}

// encodePlainBlock returns an uncompressed block for consecutive pieces. Its body is a single S2
// literal, so it is decoded like any other block. It overwrites buffer, if that is large enough.
func encodePlainBlock(buffer []byte, pieces []piece) []byte {
	const literalWith3ByteLength = 62 << 2

	size := plainBytesOf(pieces)
	block := slices.Grow(buffer[:0], blockHeaderBytes+binary.MaxVarintLen32+4+size)[:blockHeaderBytes]
	block = binary.AppendUvarint(block, uint64(size))
	block = binary.LittleEndian.AppendUint32(block, uint32(size-1)<<8|literalWith3ByteLength)
	return withHeader(appendPieces(block, pieces), pieces)
}

func outputBytesOf(pieces []piece) int { return int(pieces[len(pieces)-1].end() - pieces[0].offset) }
func plainBytesOf(pieces []piece) int  { return outputBytesOf(pieces) + len(pieces)*pieceHeaderBytes }

func appendPieces(b []byte, pieces []piece) []byte {
	for _, p := range pieces {
		b = append(b, byte(p.Stream))
		b = binary.BigEndian.AppendUint16(b, uint16(len(p.B)))
		b = append(b, p.B...)
	}
	return b
}

func withHeader(block []byte, pieces []piece) []byte {
	body := block[blockHeaderBytes:]
	binary.BigEndian.PutUint32(block, uint32(outputBytesOf(pieces)))
	binary.BigEndian.PutUint32(block[4:], uint32(len(body)))
	binary.BigEndian.PutUint32(block[8:], crc32.ChecksumIEEE(body))
	return block
}

// blockHeader describes a block in a file.
type blockHeader struct {
	start, next blockStart
	checksum    uint32
}

func readBlockHeader(file io.ReaderAt, start blockStart) (blockHeader, error) {
	var b [blockHeaderBytes]byte
	if _, err := file.ReadAt(b[:], start.position); err != nil {
		return blockHeader{}, err
	}

	outputBytes := uint64(binary.BigEndian.Uint32(b[:]))
	bodyBytes := int64(binary.BigEndian.Uint32(b[4:]))
	if outputBytes == 0 || bodyBytes > int64(s2.MaxEncodedLen(maxBodyBytes)) {
		return blockHeader{}, errSpoolDamaged
	}

	next := blockStart{position: start.position + blockHeaderBytes + bodyBytes, offset: start.offset + outputBytes}
	return blockHeader{start: start, next: next, checksum: binary.BigEndian.Uint32(b[8:])}, nil
}

// readPieces reads and checks the body of the block.
func (h blockHeader) readPieces(file io.ReaderAt) ([]piece, error) {
	position := h.start.position + blockHeaderBytes
	body := make([]byte, h.next.position-position)
	if _, err := file.ReadAt(body, position); err != nil {
		return nil, err
	}

	size, err := s2.DecodedLen(body)
	if err != nil || size > maxBodyBytes || crc32.ChecksumIEEE(body) != h.checksum {
		return nil, errSpoolDamaged
	}
	plain, err := s2.Decode(nil, body)
	if err != nil {
		return nil, err
	}

	var pieces []piece
	offset := h.start.offset
	for len(plain) > pieceHeaderBytes {
		end := pieceHeaderBytes + int(binary.BigEndian.Uint16(plain[1:]))
		if end > len(plain) {
			return nil, errSpoolDamaged
		}

		p := piece{Stream: wire.Stream(plain[0]), B: plain[pieceHeaderBytes:end], offset: offset}
		pieces = append(pieces, p)
		offset = p.end()
		plain = plain[end:]
	}

	if offset != h.next.offset {
		return nil, errSpoolDamaged
	}
	return pieces, nil
}
