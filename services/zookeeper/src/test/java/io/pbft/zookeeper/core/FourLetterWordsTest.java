package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class FourLetterWordsTest {
    private final FrontEndDriver driver = new FrontEndDriver();

    /** Creates an ephemeral node, with a latency of 60 ms in virtual time. */
    private long sessionWithOneWrite() {
        long connection = driver.openSession();
        driver.deliver(
                connection,
                driver.request(Opcodes.CREATE)
                        .string("/lock")
                        .buffer(Optional.of(Bytes.utf8("abc")))
                        .acl(List.of(new Acl(31, new Id(Id.WORLD, "anyone"))))
                        .i32(1));
        driver.now += 60;
        driver.settle();
        return connection;
    }

    @Test
    void ruokReportsLivenessAndIsroReportsReadiness() {
        assertThat(driver.word("ruok")).isEqualTo("imok");
        assertThat(driver.word("isro")).isEqualTo("null");
        driver.advance(100);
        assertThat(driver.word("isro")).isEqualTo("rw");

        driver.openSession();
        driver.delayWrites = true;
        driver.advance(3_000);
        assertThat(driver.word("ruok")).isEqualTo("imok");
        assertThat(driver.word("isro")).isEqualTo("null");
        assertThat(driver.word("envi")).startsWith("Environment:\n");
        assertThat(driver.word("srvr")).isEqualTo("This ZooKeeper instance is not currently serving requests\n");
    }

    @Test
    void statListsClientsWithPortsAndMeasuredLatency() {
        sessionWithOneWrite();
        driver.connect("0:0:0:0:0:0:0:1");
        assertThat(driver.word("stat").lines().skip(1))
                .containsExactly(
                        "Clients:",
                        " /127.0.0.1:50001[1](queued=0,recved=2,sent=2)",
                        " /[0:0:0:0:0:0:0:1]:50002[1](queued=0,recved=0,sent=0)",
                        "",
                        "Latency min/avg/max: 60/60.0/60",
                        "Received: 2",
                        "Sent: 2",
                        "Connections: 2",
                        "Outstanding: 0",
                        "Zxid: 0x100000002",
                        "Mode: observer",
                        "Node count: 5");
    }

    @Test
    void consReportsSessionDetails() {
        sessionWithOneWrite();
        assertThat(driver.word("cons"))
                .isEqualTo(" /127.0.0.1:50001[1](queued=0,recved=2,sent=2,sid=0x100000100000001,lop=CREA,"
                        + "est=1800001000000,to=40000,lcxid=0x1,lzxid=0x100000002,lresp=1800001000160,"
                        + "llat=60,minlat=60,avglat=60,maxlat=60)\n\n");
    }

    @Test
    void mntrCountersSurviveDisconnects() {
        driver.frontEnd.onDisconnected(sessionWithOneWrite(), driver.now);
        int content = "/ /zookeeper /zookeeper/config /zookeeper/quota /lock abc"
                .replace(" ", "")
                .length();
        assertThat(driver.word("mntr").lines())
                .contains(
                        "zk_packets_received\t2",
                        "zk_packets_sent\t2",
                        "zk_num_alive_connections\t0",
                        "zk_avg_latency\t60.0",
                        "zk_min_latency\t60",
                        "zk_max_latency\t60",
                        "zk_ephemerals_count\t1",
                        "zk_approximate_data_size\t" + content,
                        "zk_open_file_descriptor_count\t33",
                        "zk_max_file_descriptor_count\t1024",
                        "zk_uptime\t5000");
    }

    @Test
    void confReportsStandardKeys() {
        driver.advance(100);
        assertThat(driver.word("conf").lines())
                .contains("clientPort=2181", "tickTime=2000", "maxClientCnxns=0", "serverId=0", "clientOfCluster=0");
    }
}
