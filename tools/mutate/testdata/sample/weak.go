package sample

func unchecked(n int) int { return n + 1 }

func uncalled(n int) (int, int) { return n + 1, n + 1 }
