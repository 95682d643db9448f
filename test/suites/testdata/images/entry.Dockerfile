FROM localhost/base
WORKDIR /srv
COPY entry.sh .
ENV MODE=production
ENTRYPOINT ["./entry.sh"]
CMD ["cat", "/run/app/config"]
