package io.pbft.protocol.service.rules;

/**
 * Names the behaviors that a pinned jar has only if it was activated at a certain feature level or later. The jar keeps
 * that level when the cluster's level rises. Code outside a pinned jar's call has none of these behaviors.
 *
 * <p>Each behavior decides replicated results. To change one, add a constant with the level under development.
 */
public enum JarBehavior {
    /** Creating or verifying a signature costs steps in proportion to its time. */
    PRICED_SIGNATURES(6),

    /** A call of the JDK whose size is an argument pays for that size before it runs. */
    PRICED_SIZES(8),

    /** Formats and tables cost steps, which are counted apart from the steps of code. */
    METERED_DATA(5),

    /** The steps that are equal on every replica count against the batch budget. */
    BUDGETED_STEPS(5),

    /** The batch budget also counts a jar that uses record patterns, sequenced collections or the JDK's gatherers. */
    BUDGETED_JAVA_25(7),

    /** A failed result omits the messages of the JDK and Jackson. */
    OMITS_FOREIGN_MESSAGES(5),

    /** A migration may write only half as many bytes, because the outcome holds a copy of them. */
    HALVED_MIGRATION_WRITES(5),

    /** A timer that needs a building index waits with the service's other timers, and only a running build invites a retry. */
    WAITS_FOR_BUILDS(6),

    /** The refusal of a changed type explains how to return to earlier code, and exempts the retired records of timers. */
    REMOVAL_REMEDIES(6),

    /** Indexes are built and tables are dropped in the background, and a read of an incomplete index is rejected. */
    BACKGROUND_TABLE_CHANGES(5),

    /** Each row records its version, and is converted when it is read. */
    ROW_VERSIONS(5),

    /** A write can replace or delete an unreadable row, and reads skip the index entries that this leaves behind. */
    TOLERATES_UNREADABLE_ROWS(5),

    /** The class loader replaces the machine's defaults, such as the locale and the order of hash tables, with constants. */
    FIXED_ENVIRONMENT(6),

    /** The code that background work runs for a row counts only towards its own limit, so rows and bytes end a step. */
    ISOLATED_BACKGROUND_ROWS(6),

    /** The background check records a stale index and deletes surplus entries, which no longer fail a read. */
    SWEPT_INDEXES(6),

    /** Background work speeds up with the rows that clients add. */
    TABLE_BACKLOG(6),

    /** A migration also causes a rebuild if it deletes an index entry, or writes a row with different index declarations. */
    WATCHED_INDEX_ENTRIES(6),

    /** Every activation rebuilds an index whose function may read mutable static data. */
    REBUILDS_FOR_STATIC_DATA(7),

    /** The build of a unique index records the keys that several rows share, and a rebuild or drop deletes these records. */
    RECORDED_DUPLICATES(7),

    /** A table reaches its layout and indexes for a client that has a prefix only for its rows. */
    EXEMPT_TABLE_ENTRIES(7),

    /** A client needs the permission for an index range before its scan, and a cursor names its table and index. */
    CHECKED_RANGES(8),

    /** The digest of an index function that tests a type covers the supertypes that decide the test. */
    DIGESTED_SUPERTYPES(8),

    /** A table's layout states whether it has no failed rows, and writes and index queries then do not look for any. */
    INTACT_TABLES(7),

    /** A command or timer of a typed service reuses the last rows that it has read. */
    REUSED_READS(7),

    /** The write that creates a table stores the type of its rows, because the jar of a genesis has no activation. */
    INITIAL_ROW_TYPES(6),

    /** An activation decodes every row and timer whose type is unknown, for example because its jar was retired. */
    CHECKED_UNKNOWN_TYPES(6),

    /** The substitutes of {@code printf}, {@code format} and {@code toString} call the override of a subclass. */
    CALLED_OVERRIDES(7),

    /** An activation refuses a jar whose service uses a class of pbft outside the service API. */
    CHECKED_LINKS(7),

    /** A service that does not check permissions itself gets a guard, and a denial has its own code. */
    GUARDED_BY_DEFAULT(7),

    /** The timer layer stores no operation for a client that is limited to operations. */
    NO_TIMERS_FOR_LIMITED_CLIENTS(8),

    /** An activation keeps the entries of an index that becomes unique or plain, and its pass updates the duplicates. */
    KEPT_UNIQUE_INDEXES(8),

    /** Background work counts its total first, and continues immediately after a batch without operations. */
    CONTINUOUS_TABLE_WORK(8);

    private final int firstLevel;

    JarBehavior(int firstLevel) {
        this.firstLevel = firstLevel;
    }

    /** Returns whether this thread is running a call of a jar that has this behavior. */
    public boolean applies() {
        FormatMeter.Call call = FormatMeter.get();
        return call != null && appliesAt(call.level());
    }

    /** Returns whether a jar that was activated at this feature level has this behavior. */
    public boolean appliesAt(int level) {
        return level >= firstLevel;
    }
}
