package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnJre;
import org.junit.jupiter.api.condition.JRE;

/** Derives the table of {@link JsonDeserializers} from Java 17. {@code -Dtable.output=FILE} also writes it to a file. */
@EnabledOnJre(JRE.JAVA_17)
class PrintableCharsTest {
    @Test
    void tableMarksTheDefinedCharactersExceptControls() throws IOException {
        byte[] table = new byte[(Character.MAX_VALUE + 1) / Byte.SIZE];
        for (int c = 0; c <= Character.MAX_VALUE; c++) {
            if (Character.isDefined(c) && !Character.isISOControl(c)) {
                table[c / Byte.SIZE] |= (byte) (1 << (c % Byte.SIZE));
            }
        }
        String output = System.getProperty("table.output");
        if (output != null) {
            Files.write(Path.of(output), table);
        }
        try (InputStream in = JsonDeserializers.class.getResourceAsStream("printable-chars.bin")) {
            assertThat(in).hasBinaryContent(table);
        }
    }
}
