package io.pbft.trials.etcd;

import io.pbft.crypto.NativeProvider;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.server.EtcdServer;
import io.pbft.etcd.server.ListenOptions;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;

/** Runs a front end and four replicas in this process, with real disks and sockets. One replica is Byzantine. */
final class EmbeddedCluster {
    /** The code that uses the front end. */
    interface FrontEndAction {
        void run(String url) throws Exception;
    }

    private EmbeddedCluster() {}

    static void withFrontEnd(Steps steps, FrontEndAction user) throws Exception {
        NativeProvider.register();
        ListenOptions anyPort = ListenOptions.loopback(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        try (TestCluster replicas = TestCluster.of(
                                () -> Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine()))
                        .withLiar(3, ProcessCluster.BYZANTINE_BEHAVIORS)
                        .start();
                EtcdServer server = EtcdServer.start(replicas.clientConfig(0), ClusterEtcd.Options.DEFAULT, anyPort)) {
            server.ready().get(1, TimeUnit.MINUTES);
            steps.report("4 replicas run, and replica 3 falsifies its results, reads and events");
            user.run("http://127.0.0.1:" + server.address().getPort());
        }
    }
}
