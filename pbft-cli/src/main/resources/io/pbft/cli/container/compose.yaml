# A pbft cluster. See docs/how-to/containers.md.
name: @PROJECT@

x-container: &container
  image: "@IMAGE@"
  user: "10001:10001"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Native libraries are unpacked into /tmp, so it must allow execution.
  tmpfs: ["/tmp:exec,mode=1777,size=64m"]

x-replica: &replica
  <<: *container
  # On an empty volume, the replica waits for "pbft provision".
  command: [replica, --supervised, --await-provisioning, --listen=0.0.0.0, "--admin=0.0.0.0:9700"]
  mem_limit: 1g
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, wget, -q, -Y, "off", -O, /dev/null, "http://127.0.0.1:9700/health/ready"]
    interval: 5s
    timeout: 3s
    # A starting replica verifies its whole state. The first successful check ends this period.
    start_period: 24h

services:
@REPLICAS@  # Runs one command as client 0, for example: docker compose run --rm client put greeting hello
  client:
    <<: *container
    profiles: [client]
    environment: {PBFT_DIR: /tmp/cluster}
    # pbft rejects a key file that other users can read, so the key is copied first.
    entrypoint:
      - sh
      - -ec
      - |
        umask 077
        mkdir -p "$$PBFT_DIR/client-0"
        cat /run/secrets/client-0 >"$$PBFT_DIR/client-0/key.pem"
        cat /run/secrets/cluster >"$$PBFT_DIR/cluster.json"
        exec pbft "$$@"
      - pbft
    secrets: [client-0, cluster]

volumes:@VOLUMES@

secrets:@SECRETS@
  client-0: {file: secrets/client-0.pem}
  cluster: {file: secrets/cluster.json}
