FROM localhost/base
COPY micromamba /usr/local/bin/
COPY packages /packages
ENV MAMBA_ROOT_PREFIX=/opt/conda
RUN micromamba create -q -y --offline -n app /packages/*
ENTRYPOINT ["micromamba", "run", "-n", "app"]
CMD ["jq", "-n", "env | .CONDA_PREFIX, .PATH, .HOME"]
