package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.sites.Sites;
import io.pbft.checkpoint.io.Directories;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The machine of one organization, with its own site, disk and clock. It runs one replica. */
final class Machine {
    static final int PORT = 7000;
    private static final int ADMIN_PORT = 9700;

    final String name;
    final int site;
    final String address;
    final Disk disk;
    final Server server;

    /** The organization's cluster directory. */
    final Path directory;

    /** The directory of the recovery agent, which is not on the replica's disk. */
    final Path agentDirectory;

    private final Path jars;
    private final List<String> serviceOption;
    private final Path clockFile;
    private final HttpClient http;
    private final Sites sites;
    private final List<String> launcher;
    private final Path commandLog;
    private int id = -1;
    private boolean corrupted;

    Machine(String name, int site, Sites sites, HttpClient http, Settings settings) throws IOException {
        this.name = name;
        this.site = site;
        this.http = http;
        this.sites = sites;
        this.commandLog = settings.out().resolve(name + "-commands.log");
        this.address = sites.address(site);
        this.disk = Disk.mount(settings.work().resolve("disks").resolve(name), settings.diskBytes());
        this.directory = disk.root().resolve("cluster");
        this.agentDirectory = settings.work().resolve(name + "-agent");
        this.jars = settings.work().resolve(name + "-jars");
        this.serviceOption = settings.serviceOption(jars);
        this.clockFile = settings.work().resolve(name + ".clock");
        setClock("+0");
        this.launcher = new ArrayList<>(List.of(
                "env",
                "LD_PRELOAD=" + Programs.run("faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD"),
                "FAKETIME_TIMESTAMP_FILE=" + clockFile,
                "FAKETIME_CACHE_DURATION=1",
                "FAKETIME_DONT_FAKE_MONOTONIC=1",
                "FAKETIME_FORCE_MONOTONIC_FIX=0",
                "NO_FAKE_STAT=1"));
        launcher.addAll(settings.launcherCommand());
        this.server = new Server(name, sites, site, launcher, settings.out());
    }

    int id() {
        return id;
    }

    void setId(int replica) {
        id = replica;
    }

    ReplicaFolder folder() {
        return ReplicaFolder.of(directory, id);
    }

    void markCorrupted() {
        corrupted = true;
    }

    /** Returns whether the trial has ever corrupted this machine's files. */
    boolean wasCorrupted() {
        return corrupted;
    }

    void install(Path jar) throws IOException {
        Files.copy(jar, Files.createDirectories(jars).resolve(jar.getFileName()));
    }

    void start(String... options) throws IOException {
        List<String> arguments = new ArrayList<>(
                List.of("replica", "--dir=" + directory, "--id=" + id, "--admin=" + address + ":" + ADMIN_PORT));
        arguments.addAll(serviceOption);
        arguments.addAll(List.of(options));
        server.start(arguments);
    }

    /** Starts a command on the replica's data as a process of this machine, so that a power cut can hit it. */
    Process run(Object... arguments) throws IOException {
        ProcessBuilder command = Programs.builder(launcher, arguments, "--dir=" + directory, "--id=" + id);
        return sites.start(site, command.redirectOutput(ProcessBuilder.Redirect.appendTo(commandLog.toFile())));
    }

    Host host() {
        return new Host(server, disk, this::start);
    }

    void eraseData() throws IOException {
        for (Path lost : List.of(folder().journal(), folder().state(), folder().ledger())) {
            Directories.delete(lost);
        }
    }

    /** @param seconds the offset from the real time, with a sign */
    void setClock(String seconds) throws IOException {
        Path next = Files.writeString(clockFile.resolveSibling(name + ".clock.new"), seconds + "\n");
        Files.move(next, clockFile, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Returns whether the replica's HTTP responses show a clock that is ahead by about this many seconds. */
    boolean showsClockOffset(long seconds) throws InterruptedException {
        return get("/health/live")
                .flatMap(response -> response.headers().firstValue("Date"))
                .map(date -> ZonedDateTime.parse(date, DateTimeFormatter.RFC_1123_DATE_TIME))
                .filter(date -> Math.abs(date.toEpochSecond() - Instant.now().getEpochSecond() - seconds) < 3)
                .isPresent();
    }

    Optional<ReplicaStatus> status() throws InterruptedException {
        return get("/status").map(HttpResponse::body).map(ReplicaStatus::parse);
    }

    ServiceReport services() throws InterruptedException {
        return status().map(ReplicaStatus::services).orElse(ServiceReport.NONE);
    }

    /** Returns 0 if the replica does not respond. */
    int featureLevel() throws InterruptedException {
        return services().active().stream()
                .filter(service -> service.name().equals(FeatureLevel.SERVICE))
                .mapToInt(ServiceReport.Entry::version)
                .findAny()
                .orElse(0);
    }

    boolean isReady() throws InterruptedException {
        return get("/health/ready").isPresent();
    }

    private Optional<HttpResponse<String>> get(String path) throws InterruptedException {
        return get(http, HttpRequest.newBuilder(URI.create("http://" + address + ":" + ADMIN_PORT + path)));
    }

    /** Returns empty unless the server responds with the status 200. */
    static Optional<HttpResponse<String>> get(HttpClient http, HttpRequest.Builder builder)
            throws InterruptedException {
        HttpRequest request = builder.timeout(Duration.ofSeconds(3)).build();
        try {
            return Optional.of(http.send(request, HttpResponse.BodyHandlers.ofString()))
                    .filter(response -> response.statusCode() == 200);
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
