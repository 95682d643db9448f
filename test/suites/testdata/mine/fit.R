path <- commandArgs(trailingOnly = TRUE)[1]
table <- if (endsWith(path, ".rds")) readRDS(path) else read.csv(path)
print(summary(lm(y ~ x, table))$coefficients)
