FROM scratch
COPY static /
ENTRYPOINT ["./static"]
CMD ["default"]
