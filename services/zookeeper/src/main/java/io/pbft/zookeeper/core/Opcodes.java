package io.pbft.zookeeper.core;

/** ZooKeeper's request and transaction types. */
public final class Opcodes {
    public static final int CREATE = 1;
    public static final int DELETE = 2;
    static final int EXISTS = 3;
    static final int GET_DATA = 4;
    public static final int SET_DATA = 5;
    static final int GET_ACL = 6;
    public static final int SET_ACL = 7;
    static final int GET_CHILDREN = 8;
    static final int SYNC = 9;
    static final int PING = 11;
    static final int GET_CHILDREN_2 = 12;
    public static final int CHECK = 13;
    public static final int MULTI = 14;
    public static final int CREATE_2 = 15;
    public static final int RECONFIG = 16;
    static final int CHECK_WATCHES = 17;
    static final int REMOVE_WATCHES = 18;
    public static final int CREATE_CONTAINER = 19;
    public static final int DELETE_CONTAINER = 20;
    public static final int CREATE_TTL = 21;
    static final int MULTI_READ = 22;
    static final int AUTH = 100;
    static final int SET_WATCHES = 101;
    static final int SASL = 102;
    static final int GET_EPHEMERALS = 103;
    static final int GET_ALL_CHILDREN_NUMBER = 104;
    static final int SET_WATCHES_2 = 105;
    static final int ADD_WATCH = 106;
    static final int WHO_AM_I = 107;
    public static final int ERROR = -1;
    public static final int CREATE_SESSION = -10;
    public static final int CLOSE_SESSION = -11;

    private Opcodes() {}

    /** Returns the name under which the {@code cons} command reports a connection's last operation. */
    static String abbreviation(int opcode) {
        return switch (opcode) {
            case CREATE_SESSION -> "SESS";
            case CLOSE_SESSION -> "CLOS";
            case PING -> "PING";
            case CREATE, CREATE_2, CREATE_CONTAINER, CREATE_TTL -> "CREA";
            case DELETE -> "DELE";
            case EXISTS -> "EXIS";
            case GET_DATA -> "GETD";
            case SET_DATA -> "SETD";
            case GET_ACL -> "GETA";
            case SET_ACL -> "SETA";
            case GET_CHILDREN, GET_CHILDREN_2 -> "GETC";
            case SYNC -> "SYNC";
            case MULTI -> "MULT";
            case MULTI_READ -> "MLTR";
            case SET_WATCHES -> "SETW";
            case SET_WATCHES_2 -> "STW2";
            case ADD_WATCH -> "ADDW";
            case CHECK_WATCHES -> "CHKW";
            case REMOVE_WATCHES -> "REMW";
            default -> "NA";
        };
    }
}
