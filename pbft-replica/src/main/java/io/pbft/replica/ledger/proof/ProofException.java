package io.pbft.replica.ledger.proof;

/** Reports that a proof is invalid or cannot be created. The message is a clause that gives the reason. */
public final class ProofException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public ProofException(String reason) {
        super(reason);
    }

    static void require(boolean condition, String reason) {
        if (!condition) {
            throw new ProofException(reason);
        }
    }
}
