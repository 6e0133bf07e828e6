package io.pbft.benchmarks.sites;

import java.io.IOException;

/** The numbered hosts on which servers and clients run. */
public interface Hosts {
    /** Runs everything on this machine's loopback interface. */
    Hosts LOOPBACK = new Hosts() {
        @Override
        public String address(int host) {
            return "127.0.0.1";
        }

        @Override
        public <T> T call(int host, Task<T> task) throws IOException {
            return task.run();
        }

        @Override
        public Process start(int host, ProcessBuilder process) throws IOException {
            return process.start();
        }
    };

    /** Work that opens sockets on a host. */
    interface Task<T> {
        T run() throws IOException;
    }

    /** Returns the IP address at which the other hosts reach a host. */
    String address(int host);

    /** Runs a task with the network interfaces of a host, including its own 127.0.0.1, and waits for the result. */
    <T> T call(int host, Task<T> task) throws IOException;

    /** Starts a process on a host. */
    Process start(int host, ProcessBuilder process) throws IOException;
}
