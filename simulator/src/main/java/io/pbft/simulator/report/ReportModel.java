package io.pbft.simulator.report;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;

/**
 * The data behind the diagram of a run, parsed from its trace: lanes, one event per trace line, messages with their
 * endpoints, and each replica's views and downtime. Not thread-safe.
 */
final class ReportModel {
    private static final int NONE = -1;

    /** The kinds of trace line that describe a replica's state rather than an action. */
    private static final Set<String> STATE_LINE_KINDS = Set.of("marks", "timer");

    /** An additional delivery of a duplicated message. */
    record DuplicateDelivery(int message, int event) {}

    /** One message to one receiver. */
    static final class SentMessage {
        final long id;
        final int from;
        final int to;
        final int content;
        final int sendEvent;
        int endEvent = NONE;
        String behaviour = "";
        Optional<JsonNode> original = Optional.empty();
        boolean inCausalPast;

        SentMessage(long id, int from, int to, int content, int sendEvent) {
            this.id = id;
            this.from = from;
            this.to = to;
            this.content = content;
            this.sendEvent = sendEvent;
        }
    }

    /** A Byzantine message that appears in the trace but has not been sent yet. */
    private record PendingForgery(String key, String to, String behaviour, Optional<JsonNode> original) {}

    private final List<Lane> lanes = new ArrayList<>();
    private final List<Event> events = new ArrayList<>();
    private final List<String> lines = new ArrayList<>();
    private final List<SentMessage> messages = new ArrayList<>();
    private final List<JsonNode> contents = new ArrayList<>();
    private final List<DuplicateDelivery> duplicates = new ArrayList<>();

    /** These maps are used only for lookups, so their iteration order cannot affect the report. */
    private final Map<String, Integer> laneOf = new HashMap<>();

    private final Map<String, Integer> contentOf = new HashMap<>();
    private final Map<Long, Integer> messageOf = new HashMap<>();
    private final Map<Integer, PendingForgery> pendingForgeries = new HashMap<>();

    private StatusBands bands = new StatusBands(0);
    private TimerBars timers = new TimerBars(0, events);
    private OptionalInt violationEvent = OptionalInt.empty();
    private OptionalInt firstByzantineEvent = OptionalInt.empty();
    private long slot = NONE;

    private ReportModel() {}

    static ReportModel of(SimResult result) {
        if (result.trace().isEmpty()) {
            throw new IllegalArgumentException("a report requires a trace; run with --report or --trace");
        }
        ReportModel model = new ReportModel();
        model.addLanes(result.options());
        model.bands = new StatusBands(model.lanes.size());
        model.timers = new TimerBars(model.lanes.size(), model.events);
        ObjectMapper mapper = new ObjectMapper();
        try {
            for (String line : result.trace().split("\n")) {
                model.read(mapper.readTree(line));
            }
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("a line of the trace is not JSON", e);
        }
        model.bands.end(model.events.size() - 1);
        model.timers.end(model.events.size() - 1);
        model.markCausalPast();
        model.findFirstByzantineEvent();
        return model;
    }

    private void addLanes(SimOptions options) {
        for (int i = 0; i < options.clients(); i++) {
            String why = String.valueOf(options.byzantineClients().getOrDefault(i, List.of()));
            addLane(new Lane("c" + i, false, options.byzantineClients().containsKey(i), why));
        }
        if (options.administrators() > 0) {
            addLane(new Lane("admin", false, false, "[]"));
            options.rotatedClients().forEach(client -> addLane(new Lane("thief-" + client, false, true, "an old key")));
        }
        for (int i = 0; i < options.replicas(); i++) {
            var specs = options.byzantine().getOrDefault(i, List.of());
            boolean faulty = options.faultyReplicas().contains(i);
            addLane(new Lane("r" + i, true, faulty, specs.isEmpty() && faulty ? "disk" : behaviourNames(specs)));
            if (specs.stream().anyMatch(spec -> spec.name().equals("twin"))) {
                addLane(new Lane("r" + i + "'", true, true, behaviourNames(specs)));
            }
        }
    }

    private static String behaviourNames(List<io.pbft.simulator.BehaviourSpec> specs) {
        return String.join(", ", specs.stream().map(spec -> spec.name()).toList());
    }

    private void addLane(Lane lane) {
        laneOf.put(lane.name(), lanes.size());
        lanes.add(lane);
    }

    List<Event> events() {
        return List.copyOf(events);
    }

    List<SentMessage> messages() {
        return List.copyOf(messages);
    }

    List<StatusBand> bands() {
        return bands.all();
    }

    List<TimerBars.Bar> timers() {
        return timers.all();
    }

    /** A line of text for each event. */
    List<String> lines() {
        return List.copyOf(lines);
    }

    /** Returns the event of the first Byzantine message, preferring messages that led to the violation. */
    OptionalInt firstByzantineEvent() {
        return firstByzantineEvent;
    }

    /** Returns the event that caused the first violation. */
    OptionalInt violationEvent() {
        return violationEvent;
    }

    private void read(JsonNode line) {
        if (line.has("from") && line.has("key")) {
            readMessage(line);
        } else {
            readEvent(line);
        }
    }

    private void readMessage(JsonNode line) {
        int index = events.size();
        int from = laneOf.getOrDefault(line.path("from").asText(), NONE);
        int to = laneOf.getOrDefault(line.path("to").asText(), NONE);
        String kind = line.path("e").asText();
        long id = line.path("id").asLong();
        int message;
        if (kind.equals("send")) {
            message = messages.size();
            messageOf.put(id, message);
            SentMessage sent = new SentMessage(id, from, to, content(line), index);
            messages.add(sent);
            PendingForgery lie = pendingForgeries.remove(from);
            if (lie != null
                    && lie.key.equals(line.path("key").asText())
                    && (lie.to + "'").startsWith(line.path("to").asText())) {
                sent.behaviour = lie.behaviour;
                sent.original = lie.original;
            }
        } else {
            message = messageOf.getOrDefault(id, NONE);
            if (message == NONE) {
                throw new IllegalStateException("the trace has no send event for " + line);
            }
            SentMessage sent = messages.get(message);
            if (sent.endEvent == NONE) {
                sent.endEvent = index;
            } else {
                duplicates.add(new DuplicateDelivery(message, index));
            }
        }
        SentMessage sent = messages.get(message);
        // Sends and drops belong to the sender's lane, and all other message events to the receiver's.
        int lane = kind.equals("send") || kind.equals("drop") ? from : to;
        events.add(new Event(line.path("t").asLong(), kind, lane, message, 0, 0, sent.behaviour));
        bands.onMessage(kind, from, line, lanes, index);
        lines.add(EventText.message(line, sent.behaviour));
    }

    private int content(JsonNode line) {
        return contentOf.computeIfAbsent(
                line.path("m").asText() + line.path("key").asText(), key -> {
                    ObjectNode fields = line.deepCopy();
                    fields.remove(List.of("t", "e", "from", "to", "id"));
                    contents.add(fields);
                    return contents.size() - 1;
                });
    }

    private void readEvent(JsonNode line) {
        int index = events.size();
        int lane = laneOf.getOrDefault(line.path("at").asText(), NONE);
        String kind = line.path("e").asText();
        Event event = new Event(
                line.path("t").asLong(),
                kind,
                lane,
                NONE,
                line.path("a").asLong(),
                line.path("b").asLong(),
                line.path("detail").asText());
        events.add(event);
        lines.add(EventText.event(event, line, lanes));
        if (kind.equals("lie")) {
            pendingForgeries.put(
                    lane,
                    new PendingForgery(
                            line.path("key").asText(),
                            line.path("to").asText(),
                            event.detail(),
                            Optional.ofNullable(line.get("instead"))));
        } else if (kind.equals("violation") && violationEvent.isEmpty()) {
            violationEvent = lastWithLane(index);
        }
        bands.onEvent(event, index);
        timers.onEvent(event, index);
    }

    private OptionalInt lastWithLane(int before) {
        for (int i = before - 1; i >= 0; i--) {
            Event event = events.get(i);
            if (event.lane() != NONE && !STATE_LINE_KINDS.contains(event.kind())) {
                return OptionalInt.of(i);
            }
        }
        return OptionalInt.empty();
    }

    /**
     * Marks the relevant causal past of the violation, which consists of messages about the affected sequence number,
     * its requests, and view changes. The search goes backward along each lane and from each delivery to its send.
     */
    private void markCausalPast() {
        if (violationEvent.isEmpty()) {
            return;
        }
        int last = violationEvent.getAsInt();
        slot = slotOf(last);
        boolean[] matters = new boolean[contents.size()];
        List<String> requests = requestsOf(slot);
        for (int i = 0; i < matters.length; i++) {
            matters[i] = isRelevant(contents.get(i), requests) || isAcceptedReply(last, contents.get(i));
        }
        int[] known = new int[lanes.size()];
        Arrays.fill(known, NONE);
        known[events.get(last).lane()] = last;
        for (int i = last; i >= 0; i--) {
            Event event = events.get(i);
            if (event.kind().equals("execute")
                    && event.first() == slot
                    && !lanes.get(event.lane()).faulty()) {
                // Include the other side of a disagreement.
                known[event.lane()] = Math.max(known[event.lane()], i);
            }
            if (event.kind().equals("deliver") && i <= known[event.lane()]) {
                SentMessage sent = messages.get(event.message());
                if (matters[sent.content]) {
                    sent.inCausalPast = true;
                    known[sent.from] = Math.max(known[sent.from], sent.sendEvent);
                }
            }
        }
    }

    private long slotOf(int index) {
        Event event = events.get(index);
        if (event.kind().equals("execute")) {
            return event.first();
        }
        if (event.kind().equals("answer") && event.second() > 0) {
            return event.second();
        }
        return event.message() == NONE
                ? NONE
                : contents.get(messages.get(event.message()).content)
                        .path("seq")
                        .asLong(NONE);
    }

    /** Returns whether {@code content} matches the reply that made the client accept its result. */
    private boolean isAcceptedReply(int answer, JsonNode content) {
        if (!events.get(answer).kind().equals("answer")
                || !content.path("m").asText().equals("REPLY")) {
            return false;
        }
        for (int i = answer - 1; i >= 0; i--) {
            Event event = events.get(i);
            if (event.lane() == events.get(answer).lane() && event.kind().equals("deliver")) {
                JsonNode told = contents.get(messages.get(event.message()).content);
                return told.path("items").equals(content.path("items"));
            }
        }
        return false;
    }

    private List<String> requestsOf(long seq) {
        List<String> requests = new ArrayList<>();
        for (JsonNode content : contents) {
            if (seq != NONE && content.path("seq").asLong(NONE) == seq && content.has("requests")) {
                requests.addAll(List.of(content.path("requests").asText().split(" ")));
            }
        }
        return requests;
    }

    private boolean isRelevant(JsonNode content, List<String> requests) {
        String type = content.path("m").asText();
        if (type.equals("VIEW_CHANGE") || type.equals("NEW_VIEW")) {
            return true;
        }
        if (slot == NONE) {
            return !type.equals("STATUS");
        }
        if (type.equals("REQUEST")) {
            return requests.contains(content.path("client").asText() + "#"
                    + content.path("first").asText());
        }
        return content.path("seq").asLong(NONE) == slot;
    }

    private void findFirstByzantineEvent() {
        for (SentMessage sent : messages) {
            if (sent.inCausalPast && !sent.behaviour.isEmpty()) {
                firstByzantineEvent = OptionalInt.of(sent.sendEvent);
                return;
            }
        }
        for (int i = 0; i < events.size() && firstByzantineEvent.isEmpty(); i++) {
            String kind = events.get(i).kind();
            if (kind.equals("send")
                    && !messages.get(events.get(i).message()).behaviour.isEmpty()) {
                firstByzantineEvent = OptionalInt.of(i);
            }
        }
    }

    ObjectNode toJson() {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        ArrayNode laneRows = json.putArray("lanes");
        for (Lane lane : lanes) {
            laneRows.addObject()
                    .put("name", lane.name())
                    .put("replica", lane.replica())
                    .put("faulty", lane.faulty())
                    .put("why", lane.faultDescription());
        }
        ArrayNode rows = json.putArray("events");
        for (Event e : events) {
            ArrayNode row = rows.addArray()
                    .add(e.atMicros())
                    .add(e.kind())
                    .add(e.lane())
                    .add(e.message());
            if (e.message() == NONE) {
                row.add(e.first()).add(e.second()).add(e.detail());
            }
        }
        json.putArray("contents").addAll(contents);
        ArrayNode sentRows = json.putArray("messages");
        for (SentMessage m : messages) {
            ArrayNode row = sentRows.addArray().add(m.id).add(m.from).add(m.to).add(m.content);
            row.add(m.sendEvent).add(m.endEvent).add(m.inCausalPast ? 1 : 0);
            if (!m.behaviour.isEmpty()) {
                row.add(m.behaviour);
                m.original.ifPresent(row::add);
            }
        }
        ArrayNode againRows = json.putArray("again");
        duplicates.forEach(a -> againRows.addArray().add(a.message).add(a.event));
        ArrayNode bandRows = json.putArray("bands");
        for (StatusBand b : bands.all()) {
            bandRows.addArray()
                    .add(b.lane())
                    .add(b.from())
                    .add(b.to())
                    .add(b.view())
                    .add(b.status());
        }
        ArrayNode timerRows = json.putArray("timers");
        for (TimerBars.Bar b : timers.all()) {
            ArrayNode row = timerRows.addArray().add(b.lane()).add(b.from()).add(b.to());
            row.add(b.awaited()).add(b.ticks()).add(b.end().name());
        }
        json.put("anchor", violationEvent.orElse(NONE));
        json.put("slot", slot);
        json.put("firstWrong", firstByzantineEvent.orElse(NONE));
        return json;
    }
}
