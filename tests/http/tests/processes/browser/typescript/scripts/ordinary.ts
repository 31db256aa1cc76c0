// Calls the service whose types were written for serde alone.

import { equal } from "./check.ts";
import { OrdinaryClient, type Visit } from "./clients/ordinary.ts";

export async function callOrdinary(baseUrl: string) {
  const api = new OrdinaryClient({ baseUrl });
  const id = "67e55044-10b1-426f-9247-bb680e5fe0c8";
  const visit: Visit = {
    doctor: id,
    room: 7,
    specialties: ["surgery", "dentistry"],
    notes: [{ kind: "Pulse", data: { perMinute: 60 } }, { kind: "Fasting" }, "pale"],
    readings: [{ Pressure: [120, 80] }, { Weight: 70 }],
    email: "a@example.com",
    doses: [["aspirin", 2]],
    nested: [[true], "surgery"],
    device: "[::1]:80",
    scan: "scans/a.png",
    month: "May",
    weekday: "Tue",
    length: [-2, 500],
    made: { secs_since_epoch: 1767603600, nanos_since_epoch: 5 },
  };
  equal(await api.putVisit({ id, visit }), [id, visit]);
  for (const specialty of ["cardiology", "dentistry"]) {
    equal(await api.getSpecialty({ specialty }), specialty);
    const filter = { first: specialty, others: ["7", "surgery"] };
    const answer = await api.getFilter({ filter });
    equal([answer.xFirst, answer.filter], [specialty, filter]);
  }
}
