# Snakemake fills in the braces, and appends the path of the job script.
cluster-sync: >-
  submit.py
  --snakefiles {workflow.included:q}
  --configfiles {workflow.configfiles:q}
  --basedir={self.rule.basedir:q}
  --script={self.rule.script:q}
  --benchmark={self.benchmark:q}
  --params={params!a:.60000q}
jobs: 32
# Snakemake's default of 1000 MB would become the limit of each task.
default-resources:
  - mem_mb=0
