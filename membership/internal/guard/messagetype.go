package guard

// MessageType is the first byte of a memberlist message.
type MessageType byte

const (
	MsgPing         MessageType = 0
	MsgIndirectPing MessageType = 1
	MsgAck          MessageType = 2
	MsgSuspect      MessageType = 3
	MsgAlive        MessageType = 4
	MsgDead         MessageType = 5
	MsgPushPull     MessageType = 6
	MsgCompound     MessageType = 7
	MsgUser         MessageType = 8 // contains a message of package membership
	MsgCompress     MessageType = 9
	MsgEncrypt      MessageType = 10
	MsgNack         MessageType = 11
	MsgCRC          MessageType = 12
	MsgErr          MessageType = 13
	MsgLabel        MessageType = 244
)
