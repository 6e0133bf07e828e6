package io.pbft.audit.determinism;

import java.util.List;
import java.util.regex.Pattern;

/** The calls whose result can differ between replicas despite the fixed environment. The first match applies. */
enum CallNote {
    JACKSON(
            "can order properties and decoded sets differently in each JVM, and a copy in a HashMap or HashSet"
                    + " keeps that order. Use a Format, such as Format.exactJson",
            "\\S*jackson/\\S*(Mapper|Object(Reader|Writer))\\.(\\w+Value|valueToTree)"),
    PATTERN(
            "has a pattern whose text, such as a zone name or an era, differs between JDKs. Use numeric fields and"
                    + " offsets",
            "java/time/format/\\w+\\.(of|append)Pattern\\S* \".*[zvGF]",
            "java/text/SimpleDateFormat\\.(<init>|applyPattern)\\S* \".*z",
            "java/(lang|io|util)/\\w+\\.(format|printf)\\S* \".*%[-\\d$<]*[tT][Zc]",
            "java/text/MessageFormat\\S* \".*\\d, *(time *, *(long|full)|(date|time) *,[^}]{0,200}z)"),
    UNKNOWN_PATTERN(
            "has a pattern that the scan cannot read, and some pattern letters differ between JDKs. Use a constant",
            "java/(time/format/\\w+|text/SimpleDateFormat)\\.(<init>|(of|append|apply)Pattern)\\S*"
                    + " (Ljava/lang/String;)?$"),
    LOCALE_DATA(
            "uses names or formats that can differ between JDKs. Use an ID, or a pattern with numeric fields",
            "java/time/format/\\w+\\.(ofLocalized(Date)?Time|appendLocalized\\(|append\\w*ZoneText)",
            "java/text/DateFormat\\.get(Date)?TimeInstance",
            "java/(time/(ZoneId|chrono/\\w*Era)|util/(TimeZone|Locale))\\.getDisplay"),
    CHOICE(
            "prints a date in a choice, which uses the default time zone. Format the date first",
            "java/text/MessageFormat\\S* \".*choice *,[^}]{0,200}\\{\\d+, *(date|time)"),
    DEFAULT(
            "uses a default of the machine (locale, time zone, charset or clock) that replicas do not replace."
                    + " Use a method that takes this value as an argument, or keep the output out of results",
            "java/util/Formatter\\.<init>\\((?![^)]*Locale)Ljava/(io/|lang/String)",
            "java/util/Scanner\\.(reset|<init>\\(Ljava/(nio/|io/File))",
            "java/io/Print(Stream|Writer)\\.<init>\\(Ljava/(io/File|lang/String);\\)",
            "java/util/(ResourceBundle\\.getBundle|Properties\\.(store|save)\\(|Calendar\\.<init>\\(\\))",
            "java/util/(zip|jar)/\\w+\\.([gs]et(LastModified)?Time\\(|putNextEntry)",
            "javax/xml/datatype/\\w+\\.(toGregorianCalendar\\(\\)|\\w+\\(Ljava/util/Date;)");

    final String explanation;
    private final Pattern calls;

    /** @param calls patterns for a member, optionally followed by a space and an {@linkplain Origins#describe argument} */
    CallNote(String explanation, String... calls) {
        this.explanation = explanation;
        this.calls = Pattern.compile(String.join("|", calls), Pattern.DOTALL);
    }

    boolean matches(String member, List<String> arguments) {
        // Quoted text and escaped percent signs are not fields of a pattern.
        String literals = member.matches("java/(time|text)/.*") ? "'[^']*'" : "%%";
        return calls.matcher(member).lookingAt()
                || arguments.stream()
                        .anyMatch(it -> calls.matcher(member + " " + it.replaceAll(literals, ""))
                                .lookingAt());
    }
}
