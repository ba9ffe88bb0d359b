// Windows PowerShell's `>` decodes a program's UTF-8 with the OEM code page, and saves the result as UTF-16: é becomes ├⌐.
import { textOf } from "../../client/kv/encoding.ts";

/** Bytes 128 to 255 of code pages 437 (US), 850 (Western Europe), 852 (Central Europe) and 866 (Cyrillic). */
const CODE_PAGES: readonly string[] = [
  "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
  "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\xa0",
  "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐" +
  "└┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´\xad±‗¾¶§÷¸°¨·¹³²■\xa0",
  "ÇüéâäůćçłëŐőîŹÄĆÉĹĺôöĽľŚśÖÜŤťŁ×čáíóúĄąŽžĘę¬źČş«»░▒▓│┤ÁÂĚŞ╣║╗╝Żż┐" +
  "└┴┬├─┼Ăă╚╔╩╦╠═╬¤đĐĎËďŇÍÎě┘┌█▄ŢŮ▀ÓßÔŃńňŠšŔÚŕŰýÝţ´\xad˝˛ˇ˘§÷¸°¨˙űŘř■\xa0",
  "АБВГДЕЖЗИЙКЛМНОПРСТУФХЦЧШЩЪЫЬЭЮЯабвгдежзийклмноп░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
  "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀рстуфхцчшщъыьэюяЁёЄєЇїЎў°∙·√№¤■\xa0",
];
const BEYOND_ASCII = /[\x80-\uffff]+/g;

/** Encoding the text with the same code page yields the program's bytes again. */
export const MAY_BE_GARBLED = "PowerShell's > may have garbled the text beyond ASCII. If so, repair it there with " +
  "`Get-Content FILE | Set-Content -Encoding Oem NEW_FILE`, and load that file instead";

/** Returns the other texts that PowerShell would have turned into this one. Nearly all real text has none. */
export function originalsOf(text: string): string[] {
  if (text.search(BEYOND_ASCII) === -1) return [];
  const originals = CODE_PAGES.map((page) => {
    // 255 never occurs in UTF-8.
    const byteOf = (one: string) =>
      one < "\x80" ? one.charCodeAt(0) : page.includes(one) ? 128 + page.indexOf(one) : 255;
    return textOf(Uint8Array.from(text, byteOf));
  });
  return [...new Set(originals)].filter((original) => original !== null);
}

/** Words such as ÍÑIGO and рад have an original by chance. Garbled text mixes scripts and symbols. */
export function mayBeWords(text: string): boolean {
  return /^[\p{ASCII}\p{sc=Latin}]*$|^[\p{ASCII}\p{sc=Cyrillic}]*$/u.test(text);
}

/** Judges a chunk by its first characters beyond ASCII. The sample may end within a garbled character. */
export function looksGarbled(chunk: string): boolean {
  const sample = chunk.match(BEYOND_ASCII)?.join(" ").slice(0, 200) ?? "";
  const lengths = sample.length < 200 ? [200] : [197, 198, 199, 200];
  return lengths.some((length) => originalsOf(sample.slice(0, length)).length > 0);
}
