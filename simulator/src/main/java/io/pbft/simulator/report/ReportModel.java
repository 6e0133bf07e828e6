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
        final int fromLane;
        final int toLane;
        final int contentIndex;
        final int sendEvent;
        int endEvent = NONE;
        String behaviour = "";
        Optional<JsonNode> honestContent = Optional.empty();
        boolean inCausalPast;

        SentMessage(long id, int fromLane, int toLane, int contentIndex, int sendEvent) {
            this.id = id;
            this.fromLane = fromLane;
            this.toLane = toLane;
            this.contentIndex = contentIndex;
            this.sendEvent = sendEvent;
        }
    }

    /** A Byzantine message that appears in the trace but has not been sent yet. */
    private record PendingForgery(String key, String to, String behaviour, Optional<JsonNode> original) {}

    private final List<NodeLane> lanes = new ArrayList<>();
    private final List<TraceEvent> events = new ArrayList<>();
    private final List<String> eventLines = new ArrayList<>();
    private final List<SentMessage> messages = new ArrayList<>();
    private final List<JsonNode> messageContents = new ArrayList<>();
    private final List<DuplicateDelivery> duplicates = new ArrayList<>();

    /** These maps are used only for lookups, so their iteration order cannot affect the report. */
    private final Map<String, Integer> laneIndexByName = new HashMap<>();

    private final Map<String, Integer> contentIndexByKey = new HashMap<>();
    private final Map<Long, Integer> messageIndexById = new HashMap<>();
    private final Map<Integer, PendingForgery> pendingForgeries = new HashMap<>();

    private StatusBands statusBands = new StatusBands(0);
    private TimerBars timerBars = new TimerBars(0, events);
    private OptionalInt violationEvent = OptionalInt.empty();
    private OptionalInt firstByzantineEvent = OptionalInt.empty();
    private long violationSeq = NONE;

    private ReportModel() {}

    static ReportModel of(SimResult result) {
        if (result.trace().isEmpty()) {
            throw new IllegalArgumentException("a report requires a trace; run with --report or --trace");
        }
        ReportModel model = new ReportModel();
        model.addLanes(result.options());
        model.statusBands = new StatusBands(model.lanes.size());
        model.timerBars = new TimerBars(model.lanes.size(), model.events);
        ObjectMapper mapper = new ObjectMapper();
        try {
            for (String line : result.trace().split("\n")) {
                model.read(mapper.readTree(line));
            }
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("a line of the trace is not JSON", e);
        }
        model.statusBands.closeAllBands(model.events.size() - 1);
        model.timerBars.end(model.events.size() - 1);
        model.markCausalPast();
        model.findFirstByzantineEvent();
        return model;
    }

    private void addLanes(SimOptions options) {
        for (int i = 0; i < options.clients(); i++) {
            String behaviours = String.valueOf(options.byzantineClients().getOrDefault(i, List.of()));
            addLane(new NodeLane("c" + i, false, options.byzantineClients().containsKey(i), behaviours));
        }
        if (options.hasAdministration()) {
            addLane(new NodeLane("admin", false, false, "[]"));
            options.rotatedClients()
                    .forEach(client -> addLane(new NodeLane("thief-" + client, false, true, "an old key")));
        }
        for (int i = 0; i < options.replicas(); i++) {
            var specs = options.byzantineReplicas().getOrDefault(i, List.of());
            boolean faulty = options.faultyReplicas().contains(i);
            addLane(new NodeLane("r" + i, true, faulty, specs.isEmpty() && faulty ? "disk" : behaviourNames(specs)));
            if (specs.stream().anyMatch(spec -> spec.name().equals("twin"))) {
                addLane(new NodeLane("r" + i + "'", true, true, behaviourNames(specs)));
            }
        }
    }

    private static String behaviourNames(List<io.pbft.simulator.BehaviourSpec> specs) {
        return String.join(", ", specs.stream().map(spec -> spec.name()).toList());
    }

    private void addLane(NodeLane lane) {
        laneIndexByName.put(lane.name(), lanes.size());
        lanes.add(lane);
    }

    List<TraceEvent> events() {
        return List.copyOf(events);
    }

    List<SentMessage> messages() {
        return List.copyOf(messages);
    }

    List<StatusBand> bands() {
        return statusBands.all();
    }

    List<TimerBars.Bar> timers() {
        return timerBars.all();
    }

    /** A line of text for each event. */
    List<String> eventLines() {
        return List.copyOf(eventLines);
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
        int from = laneIndexByName.getOrDefault(line.path("from").asText(), NONE);
        int to = laneIndexByName.getOrDefault(line.path("to").asText(), NONE);
        String kind = line.path("e").asText();
        long id = line.path("id").asLong();
        int message;
        if (kind.equals("send")) {
            message = messages.size();
            messageIndexById.put(id, message);
            SentMessage sent = new SentMessage(id, from, to, internContent(line), index);
            messages.add(sent);
            PendingForgery forgery = pendingForgeries.remove(from);
            if (forgery != null
                    && forgery.key.equals(line.path("key").asText())
                    && (forgery.to + "'").startsWith(line.path("to").asText())) {
                sent.behaviour = forgery.behaviour;
                sent.honestContent = forgery.original;
            }
        } else {
            message = messageIndexById.getOrDefault(id, NONE);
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
        events.add(new TraceEvent(line.path("t").asLong(), kind, lane, message, 0, 0, sent.behaviour));
        statusBands.onMessage(kind, from, line, lanes, index);
        eventLines.add(EventText.formatMessage(line, sent.behaviour));
    }

    private int internContent(JsonNode line) {
        return contentIndexByKey.computeIfAbsent(
                line.path("m").asText() + line.path("key").asText(), key -> {
                    ObjectNode fields = line.deepCopy();
                    fields.remove(List.of("t", "e", "from", "to", "id"));
                    messageContents.add(fields);
                    return messageContents.size() - 1;
                });
    }

    private void readEvent(JsonNode line) {
        int index = events.size();
        int lane = laneIndexByName.getOrDefault(line.path("at").asText(), NONE);
        String kind = line.path("e").asText();
        TraceEvent event = new TraceEvent(
                line.path("t").asLong(),
                kind,
                lane,
                NONE,
                line.path("a").asLong(),
                line.path("b").asLong(),
                line.path("detail").asText());
        events.add(event);
        eventLines.add(EventText.formatEvent(event, line, lanes));
        if (kind.equals("lie")) {
            pendingForgeries.put(
                    lane,
                    new PendingForgery(
                            line.path("key").asText(),
                            line.path("to").asText(),
                            event.detail(),
                            Optional.ofNullable(line.get("instead"))));
        } else if (kind.equals("violation") && violationEvent.isEmpty()) {
            violationEvent = lastNodeEventBefore(index);
        }
        statusBands.onEvent(event, index);
        timerBars.onEvent(event, index);
    }

    private OptionalInt lastNodeEventBefore(int before) {
        for (int i = before - 1; i >= 0; i--) {
            TraceEvent event = events.get(i);
            if (event.laneIndex() != NONE && !STATE_LINE_KINDS.contains(event.kind())) {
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
        violationSeq = seqOfEvent(last);
        boolean[] relevant = new boolean[messageContents.size()];
        List<String> requests = requestsOf(violationSeq);
        for (int i = 0; i < relevant.length; i++) {
            relevant[i] = isRelevantToViolation(messageContents.get(i), requests)
                    || isAcceptedReply(last, messageContents.get(i));
        }
        int[] known = new int[lanes.size()];
        Arrays.fill(known, NONE);
        known[events.get(last).laneIndex()] = last;
        for (int i = last; i >= 0; i--) {
            TraceEvent event = events.get(i);
            if (event.kind().equals("execute")
                    && event.firstValue() == violationSeq
                    && !lanes.get(event.laneIndex()).faulty()) {
                // Include the other side of a disagreement.
                known[event.laneIndex()] = Math.max(known[event.laneIndex()], i);
            }
            if (event.kind().equals("deliver") && i <= known[event.laneIndex()]) {
                SentMessage sent = messages.get(event.messageIndex());
                if (relevant[sent.contentIndex]) {
                    sent.inCausalPast = true;
                    known[sent.fromLane] = Math.max(known[sent.fromLane], sent.sendEvent);
                }
            }
        }
    }

    private long seqOfEvent(int index) {
        TraceEvent event = events.get(index);
        if (event.kind().equals("execute")) {
            return event.firstValue();
        }
        if (event.kind().equals("answer") && event.secondValue() > 0) {
            return event.secondValue();
        }
        return event.messageIndex() == NONE
                ? NONE
                : messageContents
                        .get(messages.get(event.messageIndex()).contentIndex)
                        .path("seq")
                        .asLong(NONE);
    }

    /** Returns whether {@code content} matches the reply that made the client accept its result. */
    private boolean isAcceptedReply(int replyIndex, JsonNode content) {
        if (!events.get(replyIndex).kind().equals("answer")
                || !content.path("m").asText().equals("REPLY")) {
            return false;
        }
        for (int i = replyIndex - 1; i >= 0; i--) {
            TraceEvent event = events.get(i);
            if (event.laneIndex() == events.get(replyIndex).laneIndex()
                    && event.kind().equals("deliver")) {
                JsonNode replyContent = messageContents.get(messages.get(event.messageIndex()).contentIndex);
                return replyContent.path("items").equals(content.path("items"));
            }
        }
        return false;
    }

    private List<String> requestsOf(long seq) {
        List<String> requests = new ArrayList<>();
        for (JsonNode content : messageContents) {
            if (seq != NONE && content.path("seq").asLong(NONE) == seq && content.has("requests")) {
                requests.addAll(List.of(content.path("requests").asText().split(" ")));
            }
        }
        return requests;
    }

    private boolean isRelevantToViolation(JsonNode content, List<String> requests) {
        String type = content.path("m").asText();
        if (type.equals("VIEW_CHANGE") || type.equals("NEW_VIEW")) {
            return true;
        }
        if (violationSeq == NONE) {
            return !type.equals("STATUS");
        }
        if (type.equals("REQUEST")) {
            return requests.contains(content.path("client").asText() + "#"
                    + content.path("first").asText());
        }
        return content.path("seq").asLong(NONE) == violationSeq;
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
                    && !messages.get(events.get(i).messageIndex()).behaviour.isEmpty()) {
                firstByzantineEvent = OptionalInt.of(i);
            }
        }
    }

    ObjectNode toJson() {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        ArrayNode laneRows = json.putArray("lanes");
        for (NodeLane lane : lanes) {
            laneRows.addObject()
                    .put("name", lane.name())
                    .put("replica", lane.replica())
                    .put("faulty", lane.faulty())
                    .put("why", lane.faultDescription());
        }
        ArrayNode rows = json.putArray("events");
        for (TraceEvent e : events) {
            ArrayNode row = rows.addArray()
                    .add(e.atMicros())
                    .add(e.kind())
                    .add(e.laneIndex())
                    .add(e.messageIndex());
            if (e.messageIndex() == NONE) {
                row.add(e.firstValue()).add(e.secondValue()).add(e.detail());
            }
        }
        json.putArray("contents").addAll(messageContents);
        ArrayNode sentRows = json.putArray("messages");
        for (SentMessage m : messages) {
            ArrayNode row =
                    sentRows.addArray().add(m.id).add(m.fromLane).add(m.toLane).add(m.contentIndex);
            row.add(m.sendEvent).add(m.endEvent).add(m.inCausalPast ? 1 : 0);
            if (!m.behaviour.isEmpty()) {
                row.add(m.behaviour);
                m.honestContent.ifPresent(row::add);
            }
        }
        ArrayNode againRows = json.putArray("again");
        duplicates.forEach(a -> againRows.addArray().add(a.message).add(a.event));
        ArrayNode bandRows = json.putArray("bands");
        for (StatusBand b : statusBands.all()) {
            bandRows.addArray()
                    .add(b.lane())
                    .add(b.fromEvent())
                    .add(b.toEvent())
                    .add(b.view())
                    .add(b.status());
        }
        ArrayNode timerRows = json.putArray("timers");
        for (TimerBars.Bar b : timerBars.all()) {
            ArrayNode row =
                    timerRows.addArray().add(b.lane()).add(b.fromEvent()).add(b.toEvent());
            row.add(b.timerKind()).add(b.timeoutTicks()).add(b.endReason().name());
        }
        json.put("anchor", violationEvent.orElse(NONE));
        json.put("slot", violationSeq);
        json.put("firstWrong", firstByzantineEvent.orElse(NONE));
        return json;
    }
}
