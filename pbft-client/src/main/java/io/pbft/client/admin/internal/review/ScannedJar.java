package io.pbft.client.admin.internal.review;

import java.util.List;

/**
 * The findings in the bytecode of a jar that is to be activated. Each starts with the name of the file.
 *
 * @param risks the likely causes of non-determinism in the service's own code
 * @param notes all other findings
 * @param hasUniqueIndex whether the jar may declare a unique index
 */
public record ScannedJar(List<String> risks, List<String> notes, boolean hasUniqueIndex) {}
