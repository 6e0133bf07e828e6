  replica-@ID@:
    <<: *replica
    environment: {PBFT_PACK: /run/secrets/replica-@ID@}
    secrets: [replica-@ID@]
    volumes: ["replica-@ID@:/var/lib/pbft"]

