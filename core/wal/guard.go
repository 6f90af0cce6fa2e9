package wal

import "github.com/quorate/quorate/core/log/producer"

// TransactionGuard is for callers that have not moved to replica.TransactionGuard yet.
type TransactionGuard = producer.TransactionGuard
