package io.pbft.trials.etcd;

/** A trial whose constructor has installed its programs. It fails by throwing an exception. */
interface Trial {
    void run(Steps steps) throws Exception;
}
