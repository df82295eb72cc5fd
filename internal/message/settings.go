package message

// AwaitSettings tells the Gateway of a server whether the agent has yet to write the settings of its configuration into
// the state. Until it has, the Gateway computes no write from the settings that they may replace.
type AwaitSettings struct{ Awaits bool }
