package io.pbft.protocol.governance;

import org.jetbrains.annotations.ApiStatus;

/**
 * The result of {@link Action#type}, to which stored jars may link. It is frozen with the actions of release 0.10.0, so a new
 * action gets no constant. pbft itself switches over the records of {@link Action}.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public sealed interface ActionType {
    Action.Kind kind();

    enum Era implements ActionType {
        ADMIT,
        EXPEL,
        SET_THRESHOLD,
        SET_KEYS,
        ADD_REPLICA,
        REMOVE_REPLICA,
        MOVE_REPLICA,
        SET_REPLICA_KEY,
        SET_PARAMETER,
        SET_RECOVERY,
        SET_RECOVERY_AGENT,
        REMOVE_RECOVERY_AGENT;

        @Override
        public Action.Kind kind() {
            return Action.Kind.ERA;
        }
    }

    enum Client implements ActionType {
        ADD_CLIENT,
        UPDATE_CLIENT,
        REVOKE_CLIENT,
        SET_QUOTA,
        SET_LEDGER_BUDGET,
        SET_GRANT,
        WITHDRAW_GRANT,
        RESTORE_IDENTITY,
        USE_GRANT;

        @Override
        public Action.Kind kind() {
            return Action.Kind.CLIENT;
        }
    }

    enum Service implements ActionType {
        ACTIVATE_SERVICE,
        CHANGE_JAR,
        CHANGE_SETTINGS,
        CANCEL_TIMERS;

        @Override
        public Action.Kind kind() {
            return Action.Kind.SERVICE;
        }
    }
}
